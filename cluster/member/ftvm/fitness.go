package ftvm

import (
	"cmp"
	"context"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/node/vm"
)

// fitnessInterval is how often a secondary looks at its node.
const fitnessInterval = time.Second

// graceOfSecondary lets a sound primary's drop reach the log first. When only the pair's link fails, both sides suspect each
// other at about the same time. On a slow log a fit secondary may still win, which costs nothing but the takeover.
func (m *Manager) graceOfSecondary() time.Duration { return m.env.Timeout / 4 }

// yieldLimit bounds an unfit primary's wait for its secondary, which may be dead.
const yieldLimit = 5 * time.Second

// yieldIfUnfit delays the drop of the secondary while that should have the VM. It follows the log instead of giving the
// secondary a fixed head start, which a slow or busy log would use up.
func (s *stream) yieldIfUnfit(listed context.Context) {
	ctx, cancel := context.WithTimeout(listed, yieldLimit)
	defer cancel()
	canTakeOver := func(view agent.View) bool {
		v := view.VMs[s.key]
		x := v.Secondary(s.id)
		return x.Protected && view.WhyUnfit(v, x) == ""
	}
	for s.m.whyUnfitHere(s.vm) != "" {
		if can, _ := agent.Read(s.m.env.Agent, canTakeOver); !can || !wait.Sleep(ctx, s.m.env.Timeout) {
			return
		}
	}
}

// whyUnfitHere returns why this node could not run a VM now, as far as the cluster's state does not tell; "" if it could.
func (m *Manager) whyUnfitHere(v *vm.VM) string {
	if network := m.env.Node.Networks.LinklessOf(v.Definition()); network != "" {
		return m.env.Self + " has no link to the network " + network
	}
	if lun := m.env.Node.SAN.WithoutPath(v.Name()); lun != "" {
		return m.env.Self + " has no path to the LUN " + lun
	}
	return ""
}

// whyNodeIsUnfit is whyUnfitHere for a secondary, which must also reach the VM's volumes without the primary's node.
func (s *secondary) whyNodeIsUnfit() string {
	if why := s.m.whyUnfitHere(s.in.VM()); why != "" {
		return why
	}
	v, pools := s.m.record(s.key), s.m.env.Node.Pools.Cluster()
	if pools == nil {
		return ""
	}
	for _, volume := range v.Volumes {
		if pools.IsCutOffWithout(volume, v.Owner) {
			return s.m.env.Self + " does not reach the volume " + volume + " without " + v.Owner
		}
	}
	return ""
}

// whyUnfit returns why the secondary must not ask to take over, or "".
func (s *secondary) whyUnfit() string {
	known, _ := agent.Read(s.m.env.Agent, func(view agent.View) string {
		v := view.VMs[s.key]
		if v == nil {
			return ""
		}
		return view.WhyUnfit(v, state.Secondary{Node: s.m.env.Self})
	})
	return cmp.Or(s.whyNodeIsUnfit(), known)
}

// reportFitness keeps the secondary's record in line with its node, until ctx ends. So the leader can replace it.
func (s *secondary) reportFitness(ctx context.Context) {
	for wait.Sleep(ctx, fitnessInterval) {
		why := s.whyNodeIsUnfit()
		change, _ := agent.Read(s.m.env.Agent, func(view agent.View) *state.SecondaryChange {
			v := view.VMs[s.key]
			if x := v.Secondary(s.id); x.ID == 0 || x.Unfit == why || view.Policy.Level < release.Level05 {
				return nil
			}
			return &state.SecondaryChange{Op: state.SetUnfit, VM: s.key, Epoch: v.Epoch, ID: s.id, Why: why}
		})
		if change != nil {
			_ = s.m.propose(ctx, *change) // the next round tries again
		}
	}
}
