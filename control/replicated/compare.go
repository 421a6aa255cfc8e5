package replicated

import (
	"context"
	"maps"
	"slices"
	"time"
)

const (
	// patrolTime is how often a node compares its tables with another member's without a reason.
	patrolTime = time.Minute
	// startPatience is how long a node waits after its start for the amendments of all members.
	startPatience = 2 * time.Minute
	// maxRounds ends a comparison of tables that keep changing. Two rounds of transfers usually make them equal.
	maxRounds = 4
)

// Summary describes a node's tables in a few bytes for each member.
type Summary struct {
	Horizon int64             `json:"horizon,omitempty"` // the deletions up to this stamp are forgotten
	Writers map[string]Digest `json:"writers,omitempty"`
}

// Digest describes the entries that one node has written.
type Digest struct {
	Sum    uint64 `json:"sum"`    // of their checksums
	Newest int64  `json:"newest"` // the highest stamp
}

func (s *Summary) equals(o *Summary) bool {
	return s.Horizon == o.Horizon && maps.Equal(s.Writers, o.Writers)
}

// summary describes the present entries, and returns their sequence. The result must not be changed.
func (t *Tables) summary() (*Summary, uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.summarized == nil {
		writers := map[string]Digest{}
		for e := range t.entries() {
			d := writers[e.Node]
			writers[e.Node] = Digest{d.Sum + e.sum, max(d.Newest, e.Stamp)}
		}
		t.summarized = &Summary{t.horizon, writers}
	}
	return t.summarized, t.sequence
}

// lackedBy returns the entries that other tables may lack, from a position in the order of byWriter on.
//
// If the others have not got a writer's newest entry, these are the entries after their newest. If they have it and
// the sums still differ, these are all entries of the writer. So each round settles at least the newest difference.
func (t *Tables) lackedBy(theirs *Summary, after *Entry) (all []*Entry) {
	mine, _ := t.summary()
	t.locked(func() {
		for e := range t.entries() {
			here, there := mine.Writers[e.Node], theirs.Writers[e.Node]
			lacks := e.Stamp > there.Newest || here.Newest == there.Newest && here.Sum != there.Sum
			if lacks && byWriter(e, after) > 0 {
				all = append(all, e)
			}
		}
	})
	slices.SortFunc(all, byWriter)
	return all
}

// answerSummary answers the part of a message that belongs to a comparison.
func (t *Tables) answerSummary(x Exchange, answer *Exchange) {
	t.locked(func() { t.raiseHorizon(x.Summary.Horizon) })
	answer.Complete = t.Complete() // first, so that it holds for the summary
	answer.Summary, _ = t.summary()
	if x.After != nil {
		all := t.lackedBy(x.Summary, x.After)
		answer.Entries = firstPage(all)
		answer.More = len(answer.Entries) < len(all)
	}
}

// compare makes this node's tables and another's equal. agreed says that they were found to be so.
func (t *Tables) compare(ctx context.Context, node string) (agreed bool, warnings []string, err error) {
	var answer Exchange
	for range maxRounds {
		mine, sequence := t.summary()
		if answer, err = t.send(ctx, node, Exchange{Summary: mine}); err != nil {
			return false, nil, err
		}
		if answer.Summary == nil { // release 0.4, whose level this node is about to take
			break
		}
		if agreed = mine.equals(answer.Summary); agreed {
			t.locked(func() { t.agreed[node] = max(t.agreed[node], sequence) })
			break
		}
		more, err := t.transfer(ctx, node, answer.Summary)
		if err != nil {
			return false, nil, err
		}
		warnings = append(warnings, more...)
	}
	t.locked(func() { t.complete = t.complete || answer.Complete })
	return agreed, warnings, nil
}

// transfer fetches the entries that this node may lack, and sends the ones that the other may lack. Transfers take
// turns, or a node that starts would fetch the same entries from all members at once.
func (t *Tables) transfer(ctx context.Context, node string, theirs *Summary) (warnings []string, err error) {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	mine, _ := t.summary()
	if mine.equals(theirs) {
		return nil, nil
	}
	for after := new(Entry); after != nil; {
		answer, err := t.send(ctx, node, Exchange{Summary: mine, After: after})
		if err != nil || answer.Summary == nil {
			return nil, err
		}
		theirs, after = answer.Summary, nil
		if answer.More && len(answer.Entries) > 0 {
			after = &answer.Entries[len(answer.Entries)-1]
			after.Value = nil // merge has made a copy of the entry
		}
	}
	if all := t.lackedBy(theirs, new(Entry)); len(all) > 0 {
		return t.push(ctx, node, all)
	}
	return nil, nil
}
