package replicated

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/panics"
	"ringo/internal/wait"
)

const (
	// exchangeTimeout is how long another node may take, with the wait for its disk.
	exchangeTimeout = 7 * time.Second
	// retryTime is the delay before a change is sent again to an unreachable
	// node. refusedTime is the delay for a node whose release refuses the
	// change.
	retryTime   = 2 * time.Second
	refusedTime = time.Minute
)

// Peers keeps some state in sync with the other members of a cluster. It exchanges the state with each member
// after this node starts and after each change, and retries until that succeeds. It is safe for concurrent use.
type Peers struct {
	Members func() []string // the other nodes
	Version func() uint64   // the state's version, which grows with each change
	// Exchange sends a node the changes that it may lack, and merges its answer. It returns the version that it
	// sent.
	Exchange func(ctx context.Context, node string, known Progress) (version uint64, warnings []string, err error)
	// Refusal returns the warning for a node that refuses an exchange.
	Refusal func(node string) string

	mu  sync.Mutex // guards all and its records
	all map[string]*peer
}

// Progress records how much of the state another node is known to have.
type Progress struct {
	Version  uint64
	Answered bool // the node has answered since this node started
	Recheck  bool // the node may lack more than Version says
}

type peer struct {
	Progress
	busy    bool // Run is in an exchange with it
	refused time.Time
}

// Run catches up with the nodes that were not reached, until ctx ends.
func (s *Peers) Run(ctx context.Context) { panics.WithGroup(ctx, s.run) }

func (s *Peers) run(ctx context.Context, running *panics.Group) {
	for ok := true; ok; ok = wait.Sleep(ctx, retryTime) {
		for node, p := range s.current() {
			if s.claim(p) {
				running.Go(func() {
					defer s.update(func() { p.busy = false })
					s.exchange(ctx, node, p)
				})
			}
		}
	}
}

// Publish sends the changes to all other nodes, and concurrently calls save to store them. It returns the warnings
// of save, followed by the warnings about other nodes.
func (s *Peers) Publish(ctx context.Context, save func() []string) []string {
	all := s.current()
	warnings := make([][]string, 1+len(all))
	var running panics.Group
	for i, node := range slices.Sorted(maps.Keys(all)) {
		running.Go(func() { warnings[1+i] = s.exchange(ctx, node, all[node]) })
	}
	warnings[0] = save()
	running.Wait()
	return slices.Concat(warnings...)
}

// heard reports whether any other member has answered. It is true if there are no other members.
func (s *Peers) heard() (yes bool) {
	all := slices.Collect(maps.Values(s.current()))
	s.update(func() { yes = len(all) == 0 || slices.ContainsFunc(all, func(p *peer) bool { return p.Answered }) })
	return yes
}

// heardAll reports whether all other members have answered.
func (s *Peers) heardAll() (yes bool) {
	all := slices.Collect(maps.Values(s.current()))
	s.update(func() { yes = !slices.ContainsFunc(all, func(p *peer) bool { return !p.Answered }) })
	return yes
}

// recheck has Run exchange with some nodes, with Progress.Recheck set, even if nothing has changed.
func (s *Peers) recheck(nodes ...string) {
	s.update(func() {
		for _, node := range nodes {
			if p := s.all[node]; p != nil {
				p.Recheck = true
			}
		}
	})
}

func (s *Peers) recheckAll() {
	s.update(func() {
		for _, p := range s.all {
			p.Recheck = true
		}
	})
}

func (s *Peers) exchange(ctx context.Context, node string, p *peer) (warnings []string) {
	var known Progress
	s.update(func() {
		known = p.Progress
		p.Recheck = false // a later reason needs another exchange
	})
	if known.Answered && !known.Recheck && known.Version >= s.Version() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	version, warnings, err := s.Exchange(ctx, node, known)
	if err != nil && known.Recheck {
		s.recheck(node)
	}
	if e, ok := errors.AsType[*v1.Error](err); ok && e.Status < errcode.Internal.Status() {
		s.update(func() { p.refused = time.Now() })
		return []string{s.Refusal(node)}
	} else if err != nil {
		return []string{fmt.Sprintf("node %s gets the change as soon as it answers: %s", node, fault.Summary(err))}
	}
	s.update(func() { p.Version, p.Answered = max(p.Version, version), true })
	return warnings
}

// current returns the records of the current members, and drops the records of former ones.
func (s *Peers) current() map[string]*peer {
	members := s.Members()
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
func (s *Peers) claim(p *peer) (ok bool) {
	s.update(func() {
		if ok = !p.busy && time.Since(p.refused) >= refusedTime; ok {
			p.busy = true
		}
	})
	return ok
}

func (s *Peers) update(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}
