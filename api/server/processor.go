package server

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

// processors are those of the cluster.
func (s *Server) processors() member.Processors {
	if s.cfg.Cluster == nil {
		return member.Processors{}
	}
	return s.cfg.Cluster.Processors()
}

func processor(b *cpuid.Baseline) *v1.Processor {
	if b == nil {
		return nil
	}
	return &v1.Processor{Vendor: string(b.Vendor), AddressBits: int(b.PhysAddrBits), Features: append([]string{}, b.Features...)}
}

// offered is what a node that joins says of its processor.
func offered(p *v1.Processor) *state.Processor {
	if p == nil {
		return nil
	}
	return &state.Processor{Vendor: p.Vendor, PhysAddrBits: uint8(min(max(p.AddressBits, 0), 255)), Features: p.Features}
}

// compare says what each node's processor has, and lacks beside all others.
func compare(c *v1.Cluster, p member.Processors) {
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

// barred are the nodes that lack what the guest of a VM of the cluster has seen.
func (s *Server) barred(v *vm.VM, offers map[string]cpuid.Baseline) (names []string) {
	if st := v.Status().State; !v.IsHA() || st != hv.StateRunning && st != hv.StatePaused {
		return nil
	}
	self := s.cfg.Keys.Name
	here, known := offers[self]
	seen := v.CPU()
	for _, name := range slices.Sorted(maps.Keys(offers)) {
		switch offer := offers[name]; {
		case name == self:
		case seen != nil && offer.Takes(*seen) != "",
			seen == nil && known && !reflect.DeepEqual(offer, here): // it sees all that its node has
			names = append(names, name)
		}
	}
	return names
}
