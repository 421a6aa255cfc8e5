package replicated

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/wait"
)

const (
	// exchangeTimeout is how long another node may take, with the wait for its disk.
	exchangeTimeout = 7 * time.Second
	// retryTime is between two attempts to reach a node that lacks a change, and refusedTime the same for
	// one whose version has no tables.
	retryTime   = 2 * time.Second
	refusedTime = time.Minute
)

// Exchange is a message between two nodes, and its answer.
type Exchange struct {
	Entries []Entry `json:"entries,omitempty"`
	// WantAll asks for all entries. A node sets it until it has had an answer since its start.
	WantAll  bool     `json:"want-all,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// peers is what is known of the other nodes' tables.
type peers struct {
	mu  sync.Mutex
	all map[string]*peer
}

type peer struct {
	sequence uint64 // of this node's changes, which it has
	pulled   bool
	busy     bool // Run is in an exchange with it
	refused  time.Time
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
	for ok := true; ok; ok = wait.Sleep(ctx, retryTime) {
		for node, p := range t.peers.of(t.cfg.Members()) {
			if t.peers.claim(p) {
				running.Go(func() {
					t.exchange(ctx, node, p)
					t.peers.update(func() { p.busy = false })
				})
			}
		}
	}
}

// Current reports whether this node has heard since its start from another member, if there is any.
// Until then its tables may lack what was changed while it was off.
func (t *Tables) Current() (yes bool) {
	all := t.peers.of(t.cfg.Members())
	t.peers.update(func() {
		yes = len(all) == 0 || slices.ContainsFunc(slices.Collect(maps.Values(all)), func(p *peer) bool { return p.pulled })
	})
	return yes
}

// publish stores the changes, and sends them to all nodes that answer. It gives warnings about the others.
func (t *Tables) publish(ctx context.Context) []string {
	all := t.peers.of(t.cfg.Members())
	warnings := make([][]string, 1+len(all))
	var running sync.WaitGroup
	for i, node := range slices.Sorted(maps.Keys(all)) {
		running.Go(func() { warnings[1+i] = t.exchange(ctx, node, all[node]) })
	}
	warnings[0] = t.save()
	running.Wait()
	return slices.Concat(warnings...)
}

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

// exchange sends a node what it may lack.
func (t *Tables) exchange(ctx context.Context, node string, p *peer) (warnings []string) {
	var known peer
	t.peers.update(func() { known = *p })
	entries, sequence := t.since(known.sequence)
	if len(entries) == 0 && known.pulled {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	answer, err := t.cfg.Send(ctx, node, Exchange{Entries: entries, WantAll: !known.pulled})
	if e, ok := errors.AsType[*v1.Error](err); ok && e.Status < fault.Internal {
		t.peers.update(func() { p.refused = time.Now() })
		return []string{fmt.Sprintf("node %s refuses the change; it gets it once it has this version of Ringo and the present keys", node)}
	} else if err != nil {
		return []string{fmt.Sprintf("node %s gets the change as soon as it answers: %s", node, fault.Summary(err))}
	}
	t.merge(answer.Entries)
	t.peers.update(func() { p.sequence, p.pulled = max(p.sequence, sequence), true })
	return answer.Warnings
}

// of returns the records of some nodes, and forgets all others.
func (s *peers) of(members []string) map[string]*peer {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := make(map[string]*peer, len(members))
	for _, name := range members {
		if next[name] = s.all[name]; next[name] == nil {
			next[name] = new(peer)
		}
	}
	s.all = next
	return next
}

// claim reports whether Run may begin an exchange with a node.
func (s *peers) claim(p *peer) (ok bool) {
	s.update(func() {
		if ok = !p.busy && time.Since(p.refused) >= refusedTime; ok {
			p.busy = true
		}
	})
	return ok
}

func (s *peers) update(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}
