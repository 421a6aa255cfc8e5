package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/release"
	"ringo/node/store"
	"ringo/node/vm"
)

// Protect and Unprotect change two records: the node's config store and the cluster's state. Each first
// stores a store.Transfer, under which the node's copy of the VM neither starts nor changes, and removes
// it when exactly one of the two has the VM. After a failure in between, finishTransfers does the rest.

// Protect makes a local VM an HA VM with the priority and the placement rules of x.
func (m *Member) Protect(ctx context.Context, x state.VM) error {
	t := store.Transfer{VM: x.Name, Stage: store.Protecting, Priority: x.Priority, Apart: x.AntiAffinity, Site: x.Site}
	t.Together, t.Nodes, t.Preferred = x.Affinity, strings.Join(x.Nodes, " "), strings.Join(x.Preferred, " ")
	if v, err := m.c.Node.VMs.Find(x.Name); err == nil && vm.IsOn(v.Machine().State()) {
		if err := m.checkProtectRunning(v, x); err != nil {
			return err
		}
	}
	return m.transfer(ctx, t, 0, nil)
}

// checkProtectRunning makes the checks that can refuse HA for a running VM before the VM is paused.
func (m *Member) checkProtectRunning(v *vm.VM, x state.VM) error {
	if err := cmp.Or(m.checkSwitch(), x.CheckNode(m.Self())); err != nil {
		return err
	}
	inEffect, err := m.c.Node.VMs.TextInEffect(v)
	if err == nil {
		x.Definition = string(inEffect)
		_, err = m.validate(&x, x.Name)
	}
	return err
}

// checkSwitch fails if HA cannot be turned on or off for a VM that is on.
func (m *Member) checkSwitch() error {
	if plan, _ := m.Shutdown(); plan != nil {
		return ErrShuttingDown
	}
	return m.level().Require(release.Level04, "turning HA on or off while the VM is on")
}

// Unprotect turns an HA VM into a local VM of this node, if its record still has x's version. The VM must be off, or
// run on this node.
func (m *Member) Unprotect(ctx context.Context, x state.VM) error {
	n, t := m.c.Node, store.Transfer{VM: x.Name, Stage: store.Copying, Version: x.Version, Key: x.FixedKey}
	if x.Owner == m.Self() {
		if err := m.checkSwitch(); err != nil {
			return err
		}
		t.Epoch = x.Epoch
	}
	return m.transfer(ctx, t, x.Previous, func(t *store.Transfer) (err error) {
		var content []byte
		if t.Epoch == 0 {
			if content, err = n.HA.ReadNVRAM(x.Name); err != nil {
				return err
			}
		}
		if err := n.Editor.TakeOver(x.Name, []byte(x.Definition), content, x.Identity); err != nil {
			return err
		}
		next := *t
		next.Stage = store.Unprotecting
		if err := n.Config.Store().SetTransfer(next); err != nil {
			return err
		}
		*t = next
		return nil
	})
}

// transfer stores the record t, calls prepare if that is not nil, and commits the cluster's part.
func (m *Member) transfer(ctx context.Context, t store.Transfer, previous uint64, prepare func(*store.Transfer) error) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	defer m.c.Node.VMs.Notify()
	s.transferring.Lock()
	defer s.transferring.Unlock()
	// A node without quorum stops here, with nothing changed.
	t.Receipt = newReceipt()
	if err := s.agent.Propose(ctx, state.Change{Receipt: t.Receipt}); err != nil {
		return noAnswer(ctx)
	}
	begin := func() error { return m.c.Node.HA.BeginTransfer(t, previous) }
	if err := s.host.detach(t.VMKey(), t.Epoch, begin); err != nil {
		s.host.readopt(t.VM)
		return err
	}
	if prepare != nil {
		if err := prepare(&t); err != nil {
			return errors.Join(err, s.endTransfer(t, false))
		}
	}
	return s.commitTransfer(ctx, t, true)
}

// commitTransfer proposes the cluster's part, and ends the transfer if there is an answer. A refusal is final only for
// the first proposal: after a later one, an earlier proposal may have been committed.
func (s *session) commitTransfer(ctx context.Context, t store.Transfer, first bool) error {
	change, err := state.Change{Receipt: t.Receipt + 1}, error(nil)
	if t.Stage == store.Protecting {
		err = s.defineLocal(ctx, t, change)
	} else {
		change.Delete = &state.Delete{VM: t.VMKey(), Version: t.Version}
		if t.Epoch != 0 {
			change.RunsOn, change.InEpoch = s.m.Self(), t.Epoch
		}
		err = s.agent.Propose(ctx, change)
	}
	refused := errors.Is(err, state.ErrStale) || errors.Is(err, state.ErrNotFound) || errors.Is(err, state.ErrInUse) ||
		t.Stage == store.Protecting && !errors.Is(err, vm.ErrInDoubt)
	if err != nil && !refused {
		return fmt.Errorf("VM %s: %w; this node completes that when it has quorum again", t.VM, err)
	}
	done := err == nil
	if !done && !first {
		done = s.wasCommitted(t)
	}
	return errors.Join(err, s.endTransfer(t, done))
}

// defineLocal defines the HA VM of a local one.
func (s *session) defineLocal(ctx context.Context, t store.Transfer, change state.Change) error {
	n := s.m.c.Node
	v, err := n.VMs.Find(t.VM)
	if err != nil {
		return err
	}
	text, _, err := n.VMs.Text(t.VM)
	if err != nil {
		return err
	}
	x := state.VM{Name: t.VM, Definition: string(text), Priority: t.Priority, AntiAffinity: t.Apart, Site: t.Site, Identity: v.Identity()}
	x.Affinity, x.Nodes, x.Preferred = t.Together, strings.Fields(t.Nodes), strings.Fields(t.Preferred)
	if x.NVRAM.Content, err = v.NVRAM().Get(); err != nil {
		return err
	}
	if v.IsSwitching() {
		x.On, x.Owner, change.RunsOn = true, s.m.Self(), s.m.Self()
		x.FixedKey = v.Key() // its volumes are open under that
	}
	return s.m.define(ctx, x, change, x.Name)
}

// wasCommitted reports whether this node's state has the cluster's part of a transfer. If the receipts
// do not reach back that far, it errs on the side on which no definition is lost.
func (s *session) wasCommitted(t store.Transfer) bool {
	text, _, _ := s.m.c.Node.VMs.Text(t.VM)
	done, _ := agent.Read(s.agent, func(view agent.View) (done bool) {
		x := view.Named(t.VM)
		switch {
		case slices.Contains(view.Receipts, t.Receipt+1):
			done = true
		case slices.Contains(view.Receipts, t.Receipt):
		case t.Stage == store.Protecting:
			done = x != nil && x.Definition == string(text)
		default:
			done = x == nil
		}
		return done
	})
	return done
}

// endTransfer settles the VM with its owner, the cluster or ringo.yaml, and deletes the transfer's record.
func (s *session) endTransfer(t store.Transfer, done bool) error {
	n := s.m.c.Node
	switch v, err := n.VMs.Find(t.VM); {
	case err != nil || v.IsHA():
	case done == (t.Stage == store.Protecting):
		if err := n.Editor.HandOver(t.VM); err != nil {
			return err
		}
	default:
		v.KeepLocal()
	}
	s.host.readopt(t.VM)
	return n.Config.Store().EndTransfer(t.VM)
}

// detach calls begin. If epoch is not 0, the VM runs here in that epoch, and the host stops managing it.
func (h *host) detach(key string, epoch uint64, begin func() error) error {
	if epoch == 0 {
		return begin()
	}
	g := h.find(key)
	if g == nil {
		return fmt.Errorf("%w: VM %q is not on this node any more", state.ErrStale, h.nameOf(key))
	}
	g.op.Lock()
	defer g.op.Unlock()
	v := g.vm
	if g.halted || v == nil || g.epoch != epoch || g.ranEpoch != epoch {
		return fmt.Errorf("%w: VM %q is being started or stopped", state.ErrStale, h.nameOf(key))
	}
	err := begin()
	if v.IsSwitching() {
		h.forget(g)
	}
	return err
}

// readopt manages a detached VM again, if the cluster still assigns it to this node in the same epoch.
func (h *host) readopt(name string) {
	v, err := h.node.VMs.Find(name)
	if err != nil || !v.IsHA() || !v.IsSwitching() {
		return
	}
	key := v.Key()
	record := h.record(key)
	g := h.find(key)
	if g == nil || record == nil {
		return
	}
	g.op.Lock()
	defer g.op.Unlock()
	switch {
	case g.halted || g.vm != nil || g.epoch != record.Epoch || g.ranEpoch != g.epoch:
	case h.fence(g, record) != nil:
		time.AfterFunc(time.Second, func() { h.readopt(name) })
	default:
		h.run(g, record)
	}
}

// awaitTransfer waits until a VM that the cluster has given to this node has left ringo.yaml.
func (h *host) awaitTransfer(ctx context.Context, name string) error {
	w := h.node.VMs.Watch()
	defer w.Close()
	for {
		if v, err := h.node.VMs.Find(name); err != nil || v.IsHA() || !v.IsSwitching() {
			return nil
		}
		select {
		case <-w.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// finishTransfers completes the transfers that have had no answer, or that a restart has interrupted.
func (s *session) finishTransfers(ctx context.Context) {
	n := s.m.c.Node
	if len(n.Config.Store().Transfers()) == 0 || s.Confirm(ctx) != nil {
		return
	}
	s.transferring.Lock()
	defer s.transferring.Unlock()
	defer n.VMs.Notify()
	for _, t := range n.Config.Store().Transfers() {
		var err error
		switch v, absent := n.VMs.Find(t.VM); {
		case absent != nil || v.IsHA() || t.Stage == store.Copying:
			err = s.endTransfer(t, false)
		case s.wasCommitted(t):
			err = s.endTransfer(t, true)
		default: // the first proposal may still arrive, so it cannot be taken back
			err = s.commitTransfer(ctx, t, false)
		}
		switch _, open := n.Config.Store().Transfer(t.VM); {
		case open:
		case err != nil:
			n.Log.Warnf("VM %s: the interrupted change of its protection is given up: %v", t.VM, err)
		default:
			n.Log.Infof("VM %s: the interrupted change of its protection has ended", t.VM)
		}
	}
}
