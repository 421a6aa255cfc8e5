package member

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/hv/cpuid"
)

// Processors describes the CPUs of a cluster's nodes.
type Processors struct {
	// Common is the CPU baseline of HA VMs that start now. It is nil while any node has not
	// reported its CPU; a guest then sees the CPU of its node.
	Common *cpuid.Baseline
	// Offers holds the CPU model that each node offers, by name.
	Offers map[string]cpuid.Baseline
	// Unreported are the nodes whose version of Ringo is too old to report a CPU model.
	Unreported []string
}

// Offer returns the CPU model that this node offers to migratable guests; nil if it cannot present
// any baseline.
func (m *Member) Offer() *state.Processor {
	b, err := m.c.Node.VMs.Offer()
	if err != nil {
		m.c.Node.Log.Errorf("what this processor offers to VMs of a cluster is not known: %v", err)
		return nil
	}
	return &state.Processor{Vendor: string(b.Vendor), PhysAddrBits: b.PhysAddrBits, Features: b.Features, Nested: b.Nested}
}

// Processors returns the CPUs of the cluster's nodes, as far as this node knows.
func (m *Member) Processors() Processors {
	if s := m.session(); s != nil {
		return s.processors()
	}
	return Processors{}
}

func (s *session) processors() Processors {
	p, err := agent.Read(s.agent, func(v agent.View) Processors {
		p := Processors{Offers: map[string]cpuid.Baseline{}}
		for _, name := range v.Names() {
			m := v.Members[name]
			switch x := m.Processor; {
			case m.Witness || m.ID == 0: // it runs no VMs, or has not joined yet
			case x == nil:
				p.Unreported = append(p.Unreported, name)
			default:
				p.Offers[name] = cpuid.Baseline{Vendor: cpuid.Vendor(x.Vendor), PhysAddrBits: x.PhysAddrBits, Features: x.Features, Nested: x.Nested}
			}
		}
		return p
	})
	if err != nil {
		return Processors{Offers: map[string]cpuid.Baseline{}}
	}
	var all []cpuid.Baseline
	for _, name := range slices.Sorted(maps.Keys(p.Offers)) {
		all = append(all, p.Offers[name])
	}
	if len(all) > 0 && len(p.Unreported) == 0 {
		c := cpuid.Common(all)
		p.Common = &c
	}
	return p
}

// baseline returns the CPU baseline for an HA VM that starts on this node now, or nil.
func (s *session) baseline(nested bool) *cpuid.Baseline {
	p := s.processors()
	if !nested || p.Common == nil {
		return p.Common
	}
	own, err := s.m.c.Node.VMs.Offer() // the cluster may still have the offer of this node's last start
	if err != nil {
		return nil
	}
	return new(cpuid.CommonNested(own, slices.Collect(maps.Values(p.Offers))))
}

// bootIDs maps each member to its state.Member.Boot.
type bootIDs map[string]uint64

func bootsOf(s *state.State) bootIDs {
	all := bootIDs{}
	for _, m := range s.Members {
		all[m.Name] = m.Boot
	}
	return all
}

// reportProcessor reports this node's CPU model if the cluster state lacks it, and again after each
// start of a member, where an earlier version may have dropped it. It returns the boot IDs at the
// last successful report.
func (s *session) reportProcessor(sessionCtx context.Context, reported bootIDs) bootIDs {
	type report struct {
		boots bootIDs
		own   *state.Processor
		known *state.Processor
	}
	r, _ := agent.Read(s.agent, func(v agent.View) report {
		r := report{boots: bootsOf(v.State), own: s.cpu.At(v.Policy.Level)}
		if m := v.Members[s.m.Self()]; m != nil {
			r.known = m.Processor
		}
		return r
	})
	if r.own == nil || len(r.boots) == 0 || reflect.DeepEqual(r.own, r.known) && maps.Equal(r.boots, reported) {
		return reported
	}
	ctx, cancel := context.WithTimeout(sessionCtx, 5*time.Second)
	defer cancel()
	if s.agent.Propose(ctx, state.Change{SetProcessor: &state.SetProcessor{Name: s.m.Self(), Processor: *r.own}}) != nil {
		return reported // it is tried again
	}
	return r.boots
}
