package member

import (
	"ringo/api/bundle"
	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// checkFaultTolerant refuses what a definition alone does not show.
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

// NodeForSecondary is core.NodeForSecondary by this node's view.
func (m *Member) NodeForSecondary(v *state.VM, except ...string) (node, why string) {
	why = ErrNoCluster.Error()
	if s := m.session(); s != nil {
		up := s.upByHeartbeats()
		_ = s.agent.View(func(view agent.View) {
			if view.State != nil {
				node, why = core.NodeForSecondary(view.State, v, up, except)
			}
		})
	}
	return node, why
}
