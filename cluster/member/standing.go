package member

import (
	"context"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/internal/wait"
)

// A node that was removed while it was down gets no more of the log, so its own state still lists it. To itself it
// looks cut off. Therefore a node without a lease asks the members that it knows.

// standingInterval is how often it asks.
const standingInterval = 10 * time.Second

// watchStanding asks whether this node is still a member, while it lacks a lease.
func (s *session) watchStanding(ctx context.Context) {
	for wait.Sleep(ctx, standingInterval) {
		s.mu.Lock()
		doubts := !s.removed && time.Since(s.leasedAt) >= standingInterval
		s.mu.Unlock()
		if !doubts {
			continue
		}
		for name := range s.book.Others(s.m.Self()) {
			s.links.Send(&core.Message{To: name, Standing: &core.Standing{}})
		}
	}
}

// handleStanding handles another node's question, or its answer. Only a member with a lease answers, since the state of
// any other may lack a node that has joined since.
func (s *session) handleStanding(from string, x *core.Standing) {
	if x.Removed {
		s.noteRemoval(from)
		return
	}
	removed, _ := agent.Read(s.agent, func(v agent.View) bool {
		// A node that leaves votes for a little longer, and must keep its log until then.
		return v.Leased && v.Members[from] == nil && v.VotersSettled
	})
	if removed {
		s.links.Send(&core.Message{To: from, Standing: &core.Standing{Removed: true}})
	}
}

func (s *session) noteRemoval(by string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.removed {
		s.m.c.Node.Log.Errorf("cluster %s: node %s says that this node was removed", s.bootstrap.Name, by)
	}
	s.removed = true
}

// isRemoved reports whether the cluster has removed this node, so that it no longer waits for this node's vote.
func (s *session) isRemoved() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.removed
}
