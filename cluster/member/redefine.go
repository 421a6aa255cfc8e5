package member

import (
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
)

// syncDefinitions passes changed definitions to the HA VMs on this node, and to the cluster pools.
func (s *session) syncDefinitions() {
	s.redefining.Lock()
	defer s.redefining.Unlock()
	s.stampDefinitions()
	mine := map[string]string{}
	_ = s.agent.View(func(v agent.View) {
		if v.State == nil {
			return
		}
		for name, x := range v.VMs {
			if x.Owner == s.m.Self() {
				mine[name] = x.Definition
			}
		}
	})
	for name, definition := range mine {
		s.host.redefine(name, definition)
	}
}

// Latest returns a VM's record to a caller that is about to change the VM. If the VM is on this node, the node has its
// current definition on return.
func (m *Member) Latest(name string) *state.VM {
	s := m.session()
	if s == nil {
		return nil
	}
	s.redefining.Lock()
	defer s.redefining.Unlock()
	v := m.VM(name)
	s.stampDefinitions()
	if v != nil && v.Owner == m.Self() {
		s.host.redefine(name, v.Definition)
	}
	return v
}
