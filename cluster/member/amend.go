package member

import (
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
)

// amend has the VMs on this node get the definitions that were changed.
func (s *session) amend() {
	s.amending.Lock()
	defer s.amending.Unlock()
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
		s.host.amend(name, definition)
	}
}

// Latest is VM for whoever wants to change it: if it is on this node, that knows its
// definition when this returns.
func (m *Member) Latest(name string) *state.VM {
	s := m.session()
	if s == nil {
		return nil
	}
	s.amending.Lock()
	defer s.amending.Unlock()
	v := m.VM(name)
	if v != nil && v.Owner == m.Self() {
		s.host.amend(name, v.Definition)
	}
	return v
}
