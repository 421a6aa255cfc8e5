package peers

import (
	"slices"
	"strings"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/node/log"
)

// HAVMs returns a copy of the HA VMs in the cluster's state, by name.
func (c *Cluster) HAVMs() (map[string]state.VM, error) {
	known, err := member.Read(c.Member, func(v agent.View) map[string]state.VM {
		known := map[string]state.VM{}
		for _, x := range v.VMs {
			known[x.Name] = *x
		}
		return known
	})
	if err != nil {
		return map[string]state.VM{}, agent.IgnoreNoState(err)
	}
	return known, nil
}

// WhyUnplaced explains why an HA VM that should run cannot be placed on any reachable node. It returns "" if the
// VM has a node, or is about to get one.
func (c *Cluster) WhyUnplaced(name string, members []v1.Member) string {
	why, _ := member.Read(c.Member, func(v agent.View) string { return whyUnplaced(v.State, name, members) })
	if why != "" {
		why = "finds no node: " + log.Printable(why)
	}
	return why
}

func whyUnplaced(s *state.State, name string, members []v1.Member) string {
	up := func(node string) bool {
		return !slices.ContainsFunc(members, func(m v1.Member) bool { return m.Name == node && m.Problem != "" })
	}
	// A lost node remains the VM's owner until another node has room for it.
	if v := s.Named(name); v != nil && v.On && (v.Owner == "" || !up(v.Owner)) {
		return core.WhyUnschedulable(s, v, up)
	}
	return ""
}

// CheckBound fails if an HA VM's placement rules exclude this node. Callers use
// it before they make the VM, or a bootable copy of it, a local VM here. v may
// be nil.
func (c *Cluster) CheckBound(v *state.VM) error {
	if v == nil || v.MayRunOn(c.Self) {
		return nil
	}
	return errcode.Conflict.New("the VM "+v.Name+" may run only on "+strings.Join(v.Nodes, ", "), "ask such a node, or remove that rule first")
}
