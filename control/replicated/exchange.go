package replicated

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// pageBytes bounds the entries of one message, by Entry.size. A page stays well within what a node takes in a request.
const pageBytes = 512 << 10

// Exchange is a message between two nodes, and its answer.
type Exchange struct {
	Entries []Entry `json:"entries,omitempty"`
	// WantAll asks for all entries. Classic tables set it until they have had an answer since their start.
	WantAll  bool     `json:"want-all,omitempty"`
	Warnings []string `json:"warnings,omitempty"`

	// Classic tables send none of the following fields.

	// Unreached names the members that lack changes of the sender. The receiver compares its tables with theirs.
	Unreached []string `json:"unreached,omitempty"`
	// Summary describes the sender's tables. The answer to it has the receiver's, and says whether these are Complete.
	Summary  *Summary `json:"summary,omitempty"`
	Complete bool     `json:"complete,omitempty"`
	// After asks for a page of the entries that the tables of Summary may lack. It is the previous page's last entry
	// without its value, or empty for the first page. More says that the answer's page is not the last.
	After *Entry `json:"after,omitempty"`
	More  bool   `json:"more,omitempty"`
}

// Receive answers an exchange that another node has begun.
func (t *Tables) Receive(x Exchange) (answer Exchange) {
	if x.WantAll {
		answer.Entries, _ = t.since(0)
	}
	news := t.merge(x.Entries)
	t.peers.recheck(x.Unreached...)
	if news {
		answer.Warnings = t.save()
	}
	if x.Summary != nil {
		t.answerSummary(x, &answer)
	}
	return answer
}

// exchange implements Peers.Exchange.
func (t *Tables) exchange(ctx context.Context, node string, known Progress) (version uint64, warnings []string, err error) {
	if t.isClassic() {
		return t.exchangeClassic(ctx, node, known)
	}
	own, version := t.ownSince(known.Version)
	agreed := false
	if known.Recheck || !known.Answered {
		agreed, warnings, err = t.compare(ctx, node)
	}
	if err == nil && !agreed {
		var more []string
		more, err = t.push(ctx, node, own)
		warnings = append(warnings, more...)
	}
	if err != nil {
		t.noteFailure(node, known, len(own) > 0)
		return 0, nil, err
	}
	t.locked(func() { delete(t.failing, node) })
	return version, slices.Compact(warnings), nil
}

// exchangeClassic sends a node all that has changed since the last exchange, whoever has changed it.
func (t *Tables) exchangeClassic(ctx context.Context, node string, known Progress) (uint64, []string, error) {
	if known.Recheck {
		known = Progress{}
	}
	entries, sequence := t.since(known.Version)
	answer, err := t.cfg.Send(ctx, node, Exchange{Entries: entries, WantAll: !known.Answered})
	if err != nil {
		return 0, nil, err
	}
	t.merge(answer.Entries)
	return sequence, answer.Warnings, nil
}

// version implements Peers.Version.
func (t *Tables) version() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.classic {
		return t.sequence
	}
	return t.outgoing
}

// ownSince returns the changes that this node has made after a version, and the present one.
func (t *Tables) ownSince(version uint64) (own []*Entry, now uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.own {
		if e.sequence > version {
			own = append(own, e)
		}
	}
	return own, t.outgoing
}

// push sends entries to a node, in one message at least.
func (t *Tables) push(ctx context.Context, node string, all []*Entry) (warnings []string, err error) {
	slices.SortFunc(all, byWriter)
	for {
		page := firstPage(all)
		answer, err := t.send(ctx, node, Exchange{Entries: page})
		if err != nil {
			return nil, err
		}
		warnings = append(warnings, answer.Warnings...)
		all = all[len(page):]
		if len(all) == 0 {
			return warnings, nil
		}
	}
}

// firstPage returns as many of the first entries as one message takes.
func firstPage(all []*Entry) (page []Entry) {
	size := 0
	for _, e := range all {
		if size >= pageBytes {
			break
		}
		page = append(page, *e)
		size += e.size()
	}
	return page
}

// send delivers a message, and takes the entries and the horizon in its answer.
func (t *Tables) send(ctx context.Context, node string, x Exchange) (Exchange, error) {
	t.locked(func() {
		for member, lacks := range t.failing {
			if lacks && member != node {
				x.Unreached = append(x.Unreached, member)
			}
		}
	})
	answer, err := t.cfg.Send(ctx, node, x)
	if err != nil {
		return Exchange{}, err
	}
	t.merge(answer.Entries)
	if answer.Summary != nil {
		t.locked(func() { t.raiseHorizon(answer.Summary.Horizon) })
	}
	return answer, nil
}

// noteFailure takes note of a failed exchange. lacks says that the node has missed changes of this one. The other
// members are then told, since they may still reach it.
func (t *Tables) noteFailure(node string, known Progress, lacks bool) {
	t.peers.recheck(node) // a comparison begins with a small message, which is cheap to repeat
	t.mu.Lock()
	defer t.mu.Unlock()
	told, failing := t.failing[node]
	t.failing[node] = told || lacks
	if lacks && !told {
		t.sequence++
		t.outgoing = t.sequence
	}
	if known.Answered && !failing {
		t.saveAmendments(node)
	}
}

// dropFormerMembers forgets the nodes that have left the cluster. The caller holds t.mu.
func (t *Tables) dropFormerMembers(members []string) {
	maps.DeleteFunc(t.failing, func(node string, _ bool) bool { return !slices.Contains(members, node) })
	maps.DeleteFunc(t.agreed, func(node string, _ uint64) bool { return !slices.Contains(members, node) })
}

func refusal(node string) string {
	return fmt.Sprintf("node %s refuses the change; it gets it once it has this version of Ringo and the present keys", node)
}
