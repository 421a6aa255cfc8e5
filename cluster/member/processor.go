package member

import (
	"context"
	"maps"
	"reflect"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/hv/cpuid"
)

// Processors are those of a cluster's nodes.
type Processors struct {
	// Common is what guests of the cluster see when they are started now; nil: the processor
	// of their node, as long as there are nodes in Silent.
	Common *cpuid.Baseline
	// Offers are what each node can present, by name.
	Offers map[string]cpuid.Baseline
	// Silent are nodes that do not say so, since their version of Ringo is too old.
	Silent []string
}

// Offer is what this node's processor can present to guests that move; nil if it cannot
// present any baseline.
func (m *Member) Offer() *state.Processor {
	b, err := m.c.Node.VMs.Offer()
	if err != nil {
		m.c.Node.Log.Errorf("what this processor offers to VMs of a cluster is not known: %v", err)
		return nil
	}
	return &state.Processor{Vendor: string(b.Vendor), PhysAddrBits: b.PhysAddrBits, Features: b.Features}
}

// Processors are those of the nodes of the cluster, as far as this one knows.
func (m *Member) Processors() Processors {
	if s := m.session(); s != nil {
		return s.processors()
	}
	return Processors{}
}

func (s *session) processors() Processors {
	p := Processors{Offers: map[string]cpuid.Baseline{}}
	var all []cpuid.Baseline
	_ = s.agent.View(func(v agent.View) {
		if v.State == nil {
			return
		}
		for _, name := range v.Names() {
			m := v.Members[name]
			switch x := m.Processor; {
			case m.Witness || m.ID == 0: // it runs nothing, or has not come yet
			case x == nil:
				p.Silent = append(p.Silent, name)
			default:
				p.Offers[name] = cpuid.Baseline{Vendor: cpuid.Vendor(x.Vendor), PhysAddrBits: x.PhysAddrBits, Features: x.Features}
				all = append(all, p.Offers[name])
			}
		}
	})
	if len(all) > 0 && len(p.Silent) == 0 {
		c := cpuid.Common(all)
		p.Common = &c
	}
	return p
}

// starts are those of all members: random numbers by name.
type starts map[string]uint64

// offer tells the cluster what this node's processor can present, if it does not know, and
// again after each start of a member: an earlier version may have forgotten it there. It
// gives the starts after which that was told.
func (s *session) offer(life context.Context, told starts) starts {
	now, known := starts{}, (*state.Processor)(nil)
	_ = s.agent.View(func(v agent.View) {
		if v.State == nil {
			return
		}
		for _, m := range v.Members {
			now[m.Name] = m.Boot
		}
		if m := v.Members[s.m.Self()]; m != nil {
			known = m.Processor
		}
	})
	if s.cpu == nil || len(now) == 0 || reflect.DeepEqual(s.cpu, known) && maps.Equal(now, told) {
		return told
	}
	ctx, cancel := context.WithTimeout(life, 5*time.Second)
	defer cancel()
	if s.agent.Do(ctx, state.Change{Offer: &state.Offer{Name: s.m.Self(), Processor: *s.cpu}}) != nil {
		return told // it is tried again
	}
	return now
}
