package vm

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/hv"
	"ringo/internal/vmid"
	"ringo/internal/wait"
	"ringo/node/log"
	"ringo/node/store"
)

// A twin is a local VM that is, or may be, a copy of a VM of the cluster: its protection was being changed, it was
// recovered or restored while its node was down, or the bundle has defined it again. vmid.MayBeTwins decides. A twin never starts.

// confirmTimeout is how long a node waits for the quorum to confirm its view of the cluster.
const confirmTimeout = 10 * time.Second

// Confirm returns when this node's view includes everything that its cluster had committed before
// the call. It fails without quorum, and does nothing outside a cluster.
func (h *HA) Confirm(ctx context.Context) error {
	c := h.member()
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	return c.Confirm(ctx)
}

// Self returns this node's name in its cluster; empty outside one.
func (h *HA) Self() string {
	if c := h.member(); c != nil {
		return c.Self()
	}
	return ""
}

// Leads reports whether this node is the leader of a cluster, and so responsible for the stopped HA VMs.
func (h *HA) Leads() bool {
	c := h.member()
	return c != nil && c.Leads()
}

// Unowned names the HA VMs that are on no node, if this node is responsible for them.
func (h *HA) Unowned() []string {
	if c := h.member(); c != nil && c.Leads() {
		return slices.Clone(c.Unowned())
	}
	return nil
}

// IsTwin reports whether a local VM is a twin, outside a transfer.
func (v *VM) IsTwin() bool {
	if v.IsHA() || v.manager.ha.member() == nil || v.manager.checkTransfer(v.Name()) != nil {
		return false
	}
	name, identity := v.Name(), v.Identity()
	if v.manager.TakenBy(identity.ID()) != "" {
		return true
	}
	for _, selector := range []string{name, identity.ID().Selector()} {
		if x, ok := v.manager.ha.Lookup(selector); ok && vmid.MayBeTwins(name, identity, x.Name, x.Identity) {
			return true
		}
	}
	return false
}

// PossibleTwins returns some local VMs, among which are all twins and all that are taken. It reads the cluster's state
// once, where IsTwin reads it three times for each VM.
func (m *Manager) PossibleTwins() []*VM {
	if c := m.ha.member(); c != nil {
		return c.PossibleTwins()
	}
	return nil
}

// CheckNotTaken fails for a local VM that another node has taken over. Only this node's inventory marks it as a twin, so
// it must not pass to another node or to the cluster.
func (v *VM) CheckNotTaken() error {
	if node := v.manager.TakenBy(v.ID()); node != "" {
		return takenError{errcode.Exists.New("the node "+node+" has taken it over", "use the VM on that node")}
	}
	return nil
}

// takenError is the error of CheckNotTaken. It is kept as the reason of a failed start, so it must not advise a
// deletion: by then one of the two copies may be gone.
type takenError struct{ error }

func (e takenError) Unwrap() error { return e.error }

// Fate says what becomes of this node's copy of a VM that another node has taken over.
type Fate int

// The fates.
const (
	// Undecided means that the takeover is not complete, or that the cluster has no other copy.
	Undecided Fate = iota
	// Superseded means that this node deletes its copy.
	Superseded
	// Duplicate means that both copies stay until an administrator deletes one.
	Duplicate
)

// Fate returns what becomes of a VM that another node has taken over. The caller holds neither op nor the config store's
// lock.
func (v *VM) Fate() Fate {
	if c := v.manager.ha.member(); c != nil {
		return c.FateOf(v)
	}
	return Undecided
}

// checkName refuses to start a local VM that is a twin, or may be one.
func (h *HA) checkName(v *VM) error {
	if v.IsHA() {
		return nil
	}
	if err := h.manager.checkTransfer(v.Name()); err != nil {
		return err
	}
	if err := v.CheckNotTaken(); err != nil {
		return fmt.Errorf("VM %s: cannot start, since it would run twice: %w", v.Name(), err)
	}
	if v.ID() != "" {
		if x, ok := h.Lookup(v.ID().Selector()); ok {
			return fmt.Errorf("VM %s: cannot start: %w: the cluster has it as the protected VM %s, which would run twice; delete this node's own", v.Name(), ErrExists, x.Name)
		}
	}
	if v.IsTwin() {
		return fmt.Errorf("VM %s: cannot start: %w: the cluster has a protected VM of this name, which would run twice; delete or rename this node's own", v.Name(), ErrExists)
	}
	return nil
}

// PauseTwin pauses a running twin. Unlike a stop, that loses no data.
func (v *VM) PauseTwin(ctx context.Context) error {
	if v.machine().State() != hv.StateRunning {
		return nil
	}
	err := v.Pause(ctx)
	if err == nil {
		v.log.Logf(log.LevelError, "VM %s: is paused, since the cluster has got another copy of it while this node was out of touch", v.Name())
	}
	return err
}

// Abandon powers off and deletes a local VM that another node has taken over with its disks.
func (e *Editor) Abandon(v *VM) error {
	v.backends.sever() // its requests wait for disks from which this node is fenced
	if err := v.Stop(); err != nil && IsOn(v.machine().State()) {
		return err
	}
	return e.Delete(v.Name(), store.Any)
}

// awaitCluster waits for the quorum before an autostart, and returns the VMs that may start. Without
// quorum these are the VMs that were not twins at the beginning, since a node that has to rejoin
// forgets the cluster's state meanwhile. A node that cannot read its settings has fallen back to the
// VMs of its bundle, so it keeps waiting.
func (m *Manager) awaitCluster(vms []*VM) []*VM {
	others := slices.DeleteFunc(slices.Clone(vms), (*VM).IsTwin)
	for logged := false; ; logged = true {
		err := m.ha.Confirm(m.env.Life)
		switch {
		case err == nil:
			return vms
		case m.env.Config.Store().Err() == nil:
			m.env.Log.Warnf("the local VMs start although the cluster may have taken one of them over: %v", err)
			return others
		case !logged:
			m.env.Log.Errorf("no VM starts by itself until there is quorum: the settings cannot be read, so the cluster may have VMs of this node's bundle")
		}
		if !wait.Sleep(m.env.Life, time.Second) {
			return nil
		}
	}
}
