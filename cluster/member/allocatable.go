package member

import (
	"context"
	"maps"
	"time"

	"ringo/api/advice"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/release"
	"ringo/node/log"
)

// A node's demand changes all the time, so it is reported at most once in demandInterval, and only if
// it has changed by a demandSteps-th of the node's memory for HA VMs.
const (
	demandInterval = 10 * time.Second
	demandSteps    = 32
)

// allocatableReports is what reportAllocatable keeps between its calls.
type allocatableReports struct {
	reading state.SetAllocatable // the last one, without demand
	at      time.Time            // of the last report
	boots   bootIDs              // at the last report
}

// reportAllocatable reports this node's memory for HA VMs to the cluster, once two successive
// readings agree: a VM that starts or stops makes it wrong for a moment. What an earlier version may
// have dropped is reported again after each start of a member.
func (s *session) reportAllocatable(sessionCtx context.Context, r *allocatableReports) {
	n := s.m.c.Node
	c := n.HA.Capacity()
	now := state.SetAllocatable{Name: s.m.Self(), Memory: c.RAM, Overcommit: state.Overcommit{Swap: c.Swap, Unbacked: c.Unbacked}}
	if s.m.level() >= release.Level05 { // a bundle can have the keys before that
		now.LocalCPUs = n.HA.LocalCPUs()
	}
	if !now.Equal(r.reading) {
		r.reading = now
		return
	}
	known, boots := now, bootIDs{}
	if self, _ := agent.Read(s.agent, func(v agent.View) *state.Member { return clone(v.Members[now.Name]) }); self != nil {
		known.Memory, known.Overcommit = self.Memory, self.Overcommit
		known.LocalCPUs = self.LocalCPUs
		boots, _ = agent.Read(s.agent, func(v agent.View) bootIDs { return bootsOf(v.State) })
	}
	wanted, was := n.Overcommit.Status().Wanted, known.Overcommit.Wanted
	now.Overcommit.Wanted = was
	if time.Since(r.at) >= demandInterval && max(wanted, was)-min(wanted, was) > c.RAM/demandSteps {
		now.Overcommit.Wanted = wanted
	}
	if now.Equal(known) && (now.Overcommit == state.Overcommit{} || maps.Equal(boots, r.boots)) {
		return
	}
	ctx, cancel := context.WithTimeout(sessionCtx, 5*time.Second)
	defer cancel()
	if s.agent.Propose(ctx, state.Change{SetAllocatable: &now}) == nil { // else it is retried on the next call
		r.at, r.boots = time.Now(), boots
	}
}

// maxReason limits the length of a refusal's reason in the cluster state.
const maxReason = 300

// shortReason makes an error printable and short enough for the cluster log.
func shortReason(why error) string {
	text := []rune(log.Printable(advice.Text(why)))
	if len(text) > maxReason {
		text = append(text[:maxReason], '…')
	}
	return string(text)
}
