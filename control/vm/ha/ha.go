package ha

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/version"
	"ringo/control/vm/vms"
	"ringo/internal/limits"
	"ringo/node"
)

// Manager hands VMs over to the cluster as HA VMs, and takes them back.
type Manager struct {
	Node     *node.Node
	Cluster  *peers.Cluster
	Locks    *version.Locks
	VMs      *vms.Manager
	Overview *overview.Collector
}

// Protect makes a VM an HA VM.
func (h *Manager) Protect(ctx context.Context, name string, p v1.Protect, pre version.Precondition) (v1.VM, error) {
	m, err := h.Cluster.Membership()
	if err != nil {
		return v1.VM{}, err
	}
	defer h.Locks.VM(name)()
	x, err := h.VMs.Lookup(name, pre)
	if err != nil {
		return v1.VM{}, err
	}
	if x.Protected {
		return v1.VM{}, errcode.Conflict.New("the cluster has the VM "+name+" already", "")
	}
	if err := x.Here.CheckNotTaken(); err != nil {
		return v1.VM{}, fmt.Errorf("the VM %s cannot be protected: %w", name, err)
	}
	if why := h.Node.Config.WouldReturn(name); why != "" {
		return v1.VM{}, errcode.Conflict.New("the VM "+name+" cannot be protected: "+why, "")
	}
	if err := h.Node.Hibernation.CheckProtect(name); err != nil {
		return v1.VM{}, err
	}
	if node := h.runsElsewhere(ctx, name); node != "" {
		return v1.VM{}, errcode.Conflict.New("the node "+node+" runs a VM of its own with the name "+name, "rename one of the two")
	}
	ctx, cancel := context.WithTimeout(ctx, peers.CommitTimeout)
	defer cancel()
	rules, err := withProtection(state.VM{Name: name}, p)
	if err == nil {
		err = m.Protect(ctx, rules)
	}
	if err != nil {
		return v1.VM{}, err
	}
	_ = m.AwaitVMs(ctx, func() bool { return !x.Here.IsSwitching() }) // until the cluster has resumed it
	return h.VMs.Find(name)
}

// runsElsewhere returns another node on which a local VM with this name is on, or "". An unreachable node reports
// such a VM itself when it is back.
func (h *Manager) runsElsewhere(ctx context.Context, name string) string {
	all, _ := h.Cluster.RemoteVMs(ctx)
	for _, v := range all {
		if v.Name == name && (v.State == v1.StateRunning || v.State == v1.StatePaused) {
			return v.Node
		}
	}
	return ""
}

// Unprotect turns an HA VM into a local VM of this node. The VM must be running on this node, or be off.
func (h *Manager) Unprotect(ctx context.Context, name string, pre version.Precondition) (v1.VM, error) {
	m, err := h.Cluster.Membership()
	if err != nil {
		return v1.VM{}, err
	}
	defer h.Locks.VM(name)()
	v := m.Latest(name) // read before the precondition is checked, so that any later change is detected as stale
	x, err := h.VMs.Lookup(name, pre)
	if err != nil {
		return v1.VM{}, err
	}
	if !x.Protected {
		return v1.VM{}, errcode.Conflict.New("the VM "+name+" is no HA VM", "")
	}
	if v == nil {
		return v1.VM{}, fmt.Errorf("%w: VM %q has only now come to the cluster", state.ErrStale, name)
	}
	if v.FaultTolerant {
		return v1.VM{}, errcode.Conflict.Suggest("the VM "+name+" is fault-tolerant, which needs HA", remedy.EndFaultTolerance.For(name))
	}
	if err := h.Cluster.CheckBound(v); err != nil {
		return v1.VM{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, peers.CommitTimeout)
	defer cancel()
	if err := m.Unprotect(ctx, *v); err != nil {
		return v1.VM{}, err
	}
	own, err := h.Node.VMs.Find(name)
	if err != nil {
		return v1.VM{}, err
	}
	return h.VMs.Describe(own), nil
}

// withProtection stores the placement rules p in v. It is the inverse of vms.Protection.
func withProtection(v state.VM, p v1.Protect) (state.VM, error) {
	nodes := slices.Compact(slices.Sorted(slices.Values(p.Nodes.List())))
	if p.Strict && len(nodes) == 0 {
		return v, fault.Field("strict", "it needs nodes")
	}
	if i := slices.IndexFunc(nodes, func(name string) bool { return !bundle.IsName(name) }); i >= 0 {
		return v, fault.Field("nodes", "found %q, expected the name of a node", limits.Cut(nodes[i], 63))
	}
	v.Priority = p.Priority
	v.AntiAffinity = p.Apart
	v.Affinity = p.Together
	v.Site = p.Site
	v.Nodes = nil
	v.Preferred = nodes
	if p.Strict {
		v.Nodes, v.Preferred = nodes, nil
	}
	return v, nil
}

// find returns an HA VM.
func (h *Manager) find(name string) (*state.VM, error) {
	m, err := h.Cluster.Membership()
	if err != nil {
		return nil, err
	}
	if v := m.VM(name); v != nil {
		return v, nil
	}
	if _, err := h.VMs.Find(name); err != nil {
		return nil, err
	}
	return nil, errcode.Conflict.New("the VM "+name+" is no HA VM", "protect it first")
}

// Protection returns the priority and the placement rules of an HA VM.
func (h *Manager) Protection(name string) (v1.Protect, error) {
	v, err := h.find(name)
	if err != nil {
		return v1.Protect{}, err
	}
	return vms.Protection(v), nil
}

// SetProtection replaces them. It moves no VM.
func (h *Manager) SetProtection(ctx context.Context, name string, p v1.Protect) error {
	defer h.Locks.VM(name)()
	defer h.Overview.Invalidate()
	return h.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error {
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
