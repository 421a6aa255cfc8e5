package member

import (
	"ringo/api/bundle"
	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// checkFaultTolerant makes the checks of a fault-tolerant VM that need more than its definition: its networks, and its
// secondary's site.
func (m *Member) checkFaultTolerant(d *bundle.VM) error {
	if !d.FaultTolerant {
		return nil
	}
	for _, w := range m.c.Node.Config.Bundle().Networks {
		for i := range d.NICs {
			if d.NICs[i].Network == w.Name && w.NAT.Enabled() {
				return d.Problem("fault-tolerant", bundle.ErrValue, "NIC %d is on the NAT network %s, whose connections end with their node", i, w.Name)
			}
		}
	}
	if last := m.VM(d.Name); last == nil || last.SecondarySite != d.SecondarySite {
		return m.checkSite(d.SecondarySite)
	}
	return nil
}

// PlanSecondary calls core.PlanSecondary with this node's copy of the state, and the members whose heartbeats it gets.
func (m *Member) PlanSecondary(v *state.VM, leaving string, except []string) (change state.SecondaryChange, why string) {
	s := m.session()
	if s == nil {
		return change, ErrNoCluster.Error()
	}
	type plan struct {
		change state.SecondaryChange
		why    string
	}
	up := s.upByHeartbeats()
	p, err := agent.Read(s.agent, func(view agent.View) plan {
		change, why := core.PlanSecondary(view.State, v, up, leaving, except)
		return plan{change, why}
	})
	if err != nil {
		return change, ErrNoCluster.Error()
	}
	return p.change, p.why
}
