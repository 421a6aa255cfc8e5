package state

import (
	"fmt"
	"maps"

	"ringo/internal/cpuclaim"
)

// SetProcessor reports the CPU model that a member offers. Earlier versions skip this change, so it
// must not affect any state that they know.
type SetProcessor struct {
	Name      string    `json:"name"`
	Processor Processor `json:"processor"`
}

// SetAllocatable reports the memory that a member has for HA VMs now. Only the leader reads it, so
// earlier versions may keep the value from the member's start.
type SetAllocatable struct {
	Name       string         `json:"name"`
	Memory     uint64         `json:"memory"`
	Overcommit Overcommit     `json:"overcommit,omitzero"`
	LocalCPUs  cpuclaim.Claim `json:"localCPUs,omitzero"`
}

// Equal reports whether two reports say the same.
func (l SetAllocatable) Equal(o SetAllocatable) bool {
	return l.Name == o.Name && l.Memory == o.Memory && l.Overcommit == o.Overcommit && l.LocalCPUs.Equal(o.LocalCPUs)
}

func (s *State) setProcessor(o *SetProcessor) error {
	m := s.Members[o.Name]
	if m == nil {
		return fmt.Errorf("%w: node %q", ErrNotFound, o.Name)
	}
	m.Processor = &o.Processor
	return nil
}

func (s *State) setAllocatable(l *SetAllocatable) error {
	m := s.Members[l.Name]
	if m == nil {
		return fmt.Errorf("%w: node %q", ErrNotFound, l.Name)
	}
	m.Memory, m.Overcommit = l.Memory, l.Overcommit
	m.LocalCPUs = l.LocalCPUs
	return nil
}

// IsRefused reports whether the VM should run, and has no node because a node has refused it.
func (v *VM) IsRefused() bool { return v.On && v.Owner == "" && len(v.Refused) > 0 }

// setRefusal records why a node refuses the VM. An empty reason clears the record.
func (v *VM) setRefusal(node, why string) {
	if v.Refused[node] == why {
		return
	}
	next := maps.Clone(v.Refused)
	if next == nil {
		next = map[string]string{}
	}
	next[node] = why
	if why == "" {
		delete(next, node)
	}
	v.Refused = next
}
