package member

import (
	"context"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/node/log"
)

// reportAllocatable reports this node's memory for HA VMs to the cluster, once two successive
// readings agree: a VM that starts or stops makes it wrong for a moment. It returns the current
// reading.
func (s *session) reportAllocatable(sessionCtx context.Context, last uint64) uint64 {
	now, known := s.m.c.Node.HA.Allocatable(), last
	_ = s.agent.View(func(v agent.View) {
		if v.State != nil && v.Members[s.m.Self()] != nil {
			known = v.Members[s.m.Self()].Memory
		}
	})
	if now == last && now != known {
		ctx, cancel := context.WithTimeout(sessionCtx, 5*time.Second)
		defer cancel()
		_ = s.agent.Propose(ctx, state.Change{SetAllocatable: &state.SetAllocatable{Name: s.m.Self(), Memory: now}}) // retried on the next call
	}
	return now
}

// maxReason limits the length of a refusal's reason in the cluster state.
const maxReason = 300

// shortReason makes an error printable and short enough for the cluster log.
func shortReason(why error) string {
	text := []rune(log.Printable(why.Error()))
	if len(text) > maxReason {
		text = append(text[:maxReason], '…')
	}
	return string(text)
}
