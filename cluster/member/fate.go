package member

import (
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/node/vm"
)

// FateOf implements vm.Cluster.
func (s *session) FateOf(v *vm.VM) vm.Fate {
	type known struct {
		entry     *state.LocalVM
		elsewhere bool
	}
	id, self := v.ID(), s.m.Self()
	x, _ := agent.Read(s.agent, func(view agent.View) known {
		return known{view.Inventories[self][id], view.HasElsewhere(id, self)}
	})
	switch {
	case x.entry == nil || !x.entry.Taken.Done:
		return vm.Undecided
	case s.isSuperseded(v, x.entry):
		return vm.Superseded
	case x.elsewhere:
		return vm.Duplicate
	}
	return vm.Undecided
}

// isSuperseded reports whether another node has recovered a VM with the disks and the definition that it has here.
func (s *session) isSuperseded(v *vm.VM, entry *state.LocalVM) bool {
	return entry.Taken.Done && !entry.Taken.Restored && s.isAsReported(v, entry)
}
