package member

import (
	"context"
	"fmt"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core"
	"ringo/internal/wait"
)

// A member enters new addresses in the state, but that needs a leader whom it reaches. If addresses have changed during an
// outage, the members must find each other first. Each connection shows its receiver where the sender is, and the receiver
// tells the others. So one known address is enough for all.

// movedInterval is how often a member repeats what it has seen, until the state has it.
const movedInterval = 2 * time.Second

// tellOfMoves passes the new addresses of members on to the others, until ctx ends.
func (s *session) tellOfMoves(ctx context.Context) {
	for wait.Sleep(ctx, movedInterval) {
		moved := s.book.Moved()
		for _, l := range s.m.Links() {
			if l.State == heartbeat.Up && l.Address != moved[l.Peer] { // it is still where it was, and has another address too
				delete(moved, l.Peer)
			}
		}
		if len(moved) == 0 {
			continue
		}
		for name := range s.book.Others(s.m.Self()) {
			s.links.Send(&core.Message{To: name, Moved: moved})
		}
	}
}

// learnMoves takes what another member has seen.
func (s *session) learnMoves(moved map[string]string) {
	for name, address := range moved {
		if name != s.m.Self() && s.book.Tell(name, address) {
			s.links.Connect(name)
		}
	}
}

// findTimeout is how long FindAt waits for a connection.
const findTimeout = 15 * time.Second

// FindAt tells this member the present addresses of another, and waits for a connection to it. It fails with ErrAlreadyMember if
// that node is no member, or needs no finding.
func (m *Member) FindAt(ctx context.Context, name string, addresses []string) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if _, known := s.book.Others(m.Self())[name]; !known {
		return ErrAlreadyMember
	}
	isNew := false
	for _, address := range addresses {
		isNew = s.book.Tell(name, address) || isNew
	}
	if leased, _ := agent.Read(s.agent, func(v agent.View) bool { return v.Leased }); leased && !isNew {
		return ErrAlreadyMember
	}
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	for !s.links.Reaches(name) {
		s.links.Connect(name)
		if !wait.Sleep(ctx, 200*time.Millisecond) {
			return fmt.Errorf("%w: there is no connection to %s at %v", ErrNoAnswer, name, addresses)
		}
	}
	return nil
}
