package control

import (
	"context"
	"errors"
	"slices"
	"strings"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/fault"
	"ringo/internal/limits"
)

func protectionOf(v *state.VM) v1.Protect {
	return v1.Protect{
		Priority: v.Priority, Apart: v.AntiAffinity, Together: v.Affinity, Site: v.Site,
		Nodes: v1.NamesOf(slices.Concat(v.Nodes, v.Preferred)...), Strict: len(v.Nodes) > 0,
	}
}

// withProtection is the reverse of protectionOf.
func withProtection(v state.VM, p v1.Protect) (state.VM, error) {
	nodes := slices.Compact(slices.Sorted(slices.Values(p.Nodes.List())))
	if p.Strict && len(nodes) == 0 {
		return v, fault.Field("strict", "it needs nodes")
	}
	if i := slices.IndexFunc(nodes, func(name string) bool { return !bundle.IsName(name) }); i >= 0 {
		return v, fault.Field("nodes", "found %q, expected the name of a node", limits.Cut(nodes[i], 63))
	}
	v.Priority, v.AntiAffinity, v.Affinity, v.Site, v.Nodes, v.Preferred = p.Priority, p.Apart, p.Together, p.Site, nil, nodes
	if p.Strict {
		v.Nodes, v.Preferred = nodes, nil
	}
	return v, nil
}

// setRules copies the priority and the placement rules of an HA VM.
func setRules(p *place.VM, k *state.VM) {
	p.Priority, p.AntiAffinity, p.Affinity, p.Site, p.Nodes, p.Preferred = k.Priority, k.AntiAffinity, k.Affinity, k.Site, k.Nodes, k.Preferred
}

// checkBound refuses to make an HA VM, or a copy that boots, a local VM of a node on which it must not run. v may be nil.
func (e *env) checkBound(v *state.VM) error {
	if v == nil || v.MayRunOn(e.keys.Name) {
		return nil
	}
	return fault.New(fault.Conflict, "the VM "+v.Name+" may run only on "+strings.Join(v.Nodes, ", "), "ask such a node, or remove that rule first")
}

// find returns an HA VM.
func (h *HA) find(name string) (*state.VM, error) {
	m, err := h.membership()
	if err != nil {
		return nil, err
	}
	if v := m.VM(name); v != nil {
		return v, nil
	}
	if _, err := h.vms.Find(name); err != nil {
		return nil, err
	}
	return nil, fault.New(fault.Conflict, "the VM "+name+" is no HA VM", "protect it first")
}

// Protection returns the priority and the placement rules of an HA VM.
func (h *HA) Protection(name string) (v1.Protect, error) {
	v, err := h.find(name)
	if err != nil {
		return v1.Protect{}, err
	}
	return protectionOf(v), nil
}

// SetProtection replaces them. It moves no VM.
func (h *HA) SetProtection(ctx context.Context, name string, p v1.Protect) error {
	defer h.local.lockVM(name)()
	defer h.overview.Invalidate()
	return h.commit(ctx, func(ctx context.Context, m *member.Member) error {
		for {
			v, err := h.find(name)
			if err != nil {
				return err
			}
			if *v, err = withProtection(*v, p); err == nil {
				err = m.Define(ctx, *v)
			}
			if !errors.Is(err, state.ErrStale) || ctx.Err() != nil {
				return err
			}
		}
	})
}
