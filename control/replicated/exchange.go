package replicated

import (
	"context"
	"fmt"
	"sync"

	"ringo/internal/wait"
)

// Exchange is a message between two nodes, and its answer.
type Exchange struct {
	Entries []Entry `json:"entries,omitempty"`
	// WantAll asks for all entries. A node sets it until it has had an answer since its start.
	WantAll  bool     `json:"want-all,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// Run stores and sends changes, and catches up with the nodes that were not reached, until ctx ends.
func (t *Tables) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		for wait.Sleep(ctx, retryTime) {
			if t.save() != nil {
				wait.Sleep(ctx, refusedTime) // the next change tries at once
			}
		}
	})
	t.peers.Run(ctx)
}

// Current reports whether this node has heard since its start from another member, if there is any.
// Until then its tables may lack what was changed while it was off.
func (t *Tables) Current() bool { return t.peers.heard() }

// Receive answers an exchange that another node has begun. Run passes the news on.
func (t *Tables) Receive(x Exchange) (answer Exchange) {
	if x.WantAll {
		answer.Entries, _ = t.since(0)
	}
	if t.merge(x.Entries) {
		answer.Warnings = t.save()
	}
	return answer
}

// exchange implements Peers.Exchange.
func (t *Tables) exchange(ctx context.Context, node string, known Progress) (uint64, []string, error) {
	entries, sequence := t.since(known.Version)
	answer, err := t.cfg.Send(ctx, node, Exchange{Entries: entries, WantAll: !known.Answered})
	if err != nil {
		return 0, nil, err
	}
	t.merge(answer.Entries)
	return sequence, answer.Warnings, nil
}

func (t *Tables) version() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sequence
}

func refusal(node string) string {
	return fmt.Sprintf("node %s refuses the change; it gets it once it has this version of Ringo and the present keys", node)
}
