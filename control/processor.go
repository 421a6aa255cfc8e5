package control

import (
	"maps"
	"reflect"
	"slices"

	"ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/node/vm"
)

// processors are the CPU features of the members.
func (e *env) processors() member.Processors {
	if e.member == nil {
		return member.Processors{}
	}
	return e.member.Processors()
}

func processor(b *cpuid.Baseline) *v1.Processor {
	if b == nil {
		return nil
	}
	return &v1.Processor{Vendor: string(b.Vendor), AddressBits: int(b.PhysAddrBits), Features: append([]string{}, b.Features...)}
}

// offered converts the CPU features of a node that joins.
func offered(p *v1.Processor) *state.Processor {
	if p == nil {
		return nil
	}
	return &state.Processor{Vendor: p.Vendor, PhysAddrBits: uint8(min(max(p.AddressBits, 0), 255)), Features: p.Features}
}

// compareProcessors fills in each member's CPU features, and those that only this member is missing.
func compareProcessors(c *v1.Cluster, p member.Processors) {
	c.Processor = processor(p.Common)
	for i := range c.Members {
		m := &c.Members[i]
		own, ok := p.Offers[m.Name]
		if !ok {
			continue
		}
		m.Processor = processor(&own)
		var others []cpuid.Baseline
		for name, b := range p.Offers {
			if name != m.Name {
				others = append(others, b)
			}
		}
		if len(others) > 0 {
			m.Lacks = own.Lacks(cpuid.Common(others))
		}
	}
}

// incompatibleNodes are the nodes that lack a CPU feature which a running HA VM has seen.
func (s *VMs) incompatibleNodes(v *vm.VM, offers map[string]cpuid.Baseline) (names []string) {
	if st := v.Status().State; !v.IsHA() || st != hv.StateRunning && st != hv.StatePaused {
		return nil
	}
	self := s.keys.Name
	here, known := offers[self]
	seen := v.CPU()
	for _, name := range slices.Sorted(maps.Keys(offers)) {
		switch offer := offers[name]; {
		case name == self:
		case seen != nil && offer.Takes(*seen) != "",
			seen == nil && known && !reflect.DeepEqual(offer, here): // it sees the host's processor
			names = append(names, name)
		}
	}
	return names
}
