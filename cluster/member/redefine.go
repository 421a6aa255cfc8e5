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
	mine, _ := agent.Read(s.agent, func(v agent.View) (mine []state.VM) {
		for x := range v.Owned {
			mine = append(mine, *x)
		}
		return mine
	})
	for i := range mine {
		s.host.redefine(&mine[i])
	}
}

// Latest returns a VM's record to a caller that is about to change the VM. If the VM is on this node, the node has its
// current definition on return.
func (m *Member) Latest(name string) *state.VM {
	s := m.session()
	if s == nil {
		return nil
	}
	return s.latest(func() *state.VM { return m.VM(name) })
}

// latest is Latest for the record that find returns.
func (s *session) latest(find func() *state.VM) *state.VM {
	s.redefining.Lock()
	defer s.redefining.Unlock()
	v := find()
	s.stampDefinitions()
	if v != nil && v.Owner == s.m.Self() {
		s.host.redefine(v)
	}
	return v
}
