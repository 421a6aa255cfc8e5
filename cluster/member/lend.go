package member

import (
	"context"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/node/log"
)

// lend tells the cluster what memory this node has for its VMs, once that was the same twice:
// VMs that come and go make it wrong for a moment. It gives what it is now.
func (s *session) lend(life context.Context, last uint64) uint64 {
	now, known := s.m.c.Node.HA.Allocatable(), last
	_ = s.agent.View(func(v agent.View) {
		if v.State != nil && v.Members[s.m.Self()] != nil {
			known = v.Members[s.m.Self()].Memory
		}
	})
	if now == last && now != known {
		ctx, cancel := context.WithTimeout(life, 5*time.Second)
		defer cancel()
		_ = s.agent.Do(ctx, state.Change{Lend: &state.Lend{Name: s.m.Self(), Memory: now}}) // else the next time
	}
	return now
}

// maxReason is how much of a reason the cluster keeps.
const maxReason = 300

// brief is an error for the cluster's log.
func brief(why error) string {
	text := []rune(log.Printable(why.Error()))
	if len(text) > maxReason {
		text = append(text[:maxReason], '…')
	}
	return string(text)
}
