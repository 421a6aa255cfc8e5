package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/hv"
	"ringo/internal/vmid"
	"ringo/node/log"
	"ringo/node/store"
)

// A transfer turns HA on or off: the VM's record passes between ringo.yaml and the cluster's state. A VM that is
// on stays the same object, and is paused until the cluster has decided, as at the end of a live migration.
// If the cluster has it then, it is adopted like one that has migrated here.

// switchTimeout bounds the pause of a VM for a transfer, and each step on its LUNs.
const switchTimeout = 10 * time.Second

// liveTransfer is the lifecycle's state during the job switching.
type liveTransfer struct {
	ran      bool   // the VM is resumed afterwards
	previous uint64 // for HA.Add, if the cluster has the VM afterwards
}

// BeginTransfer stores the record of a transfer. The VM must have no job; an HA VM that is off must not be on this
// node. previous is an HA VM's epoch before the present one.
//
// An HA VM that is switching afterwards, even after an error, has to be fenced and adopted again.
func (h *HA) BeginTransfer(t store.Transfer, previous uint64) error {
	m := h.manager
	tx := m.env.Config.Lock()
	defer tx.Unlock()
	if err := m.checkTransfer(t.VM); err != nil {
		return err
	}
	v := m.lookup(t.VM)
	switch offHA := t.Stage != store.Protecting && t.Epoch == 0; {
	case offHA && v != nil:
		return fmt.Errorf("VM %s: %w on this node", t.VM, ErrExists)
	case offHA:
		return m.env.Config.Store().SetTransfer(t)
	case v == nil:
		_, err := m.Find(t.VM)
		return err
	}
	return v.operate(func() error {
		err := cmp.Or(v.Busy(), v.CheckWhole())
		if err == nil && (v.IsHA() || IsOn(v.machine().State())) {
			err = v.beginSwitch(previous)
		}
		if err == nil {
			err = m.env.Config.Store().SetTransfer(t)
		}
		if err != nil && !v.IsHA() {
			v.keepLocal()
		}
		return err
	})
}

// beginSwitch pauses a VM for a transfer. The caller holds op.
func (v *VM) beginSwitch(previous uint64) error {
	ctx, cancel := context.WithTimeout(context.Background(), switchTimeout)
	defer cancel()
	if err := v.AwaitMemory(ctx); err != nil {
		return fmt.Errorf("VM %s: %w", v.Name(), hv.ErrMoving)
	}
	if v.state().phase != running {
		return fmt.Errorf("VM %s: %w: it is shutting down or restarting; try again", v.Name(), hv.ErrState)
	}
	if err := v.dropSecondaries(); err != nil {
		return err
	}
	if err := v.beginJob(switching); err != nil {
		return err
	}
	running := v.machine().State() == hv.StateRunning
	if running {
		if err := v.machine().Pause(ctx); err != nil {
			v.endJob(switching)
			return err
		}
	}
	v.update(func(l *lifecycle) { l.transfer = liveTransfer{ran: running || v.leaseExpired(), previous: previous} })
	v.instances.setLease(time.Unix(1, 0)) // an expired lease: the guest cannot run, whoever resumes it
	if v.IsHA() {
		v.ha.Store(&haState{vm: v, from: previous})
	}
	if err := v.manager.env.SAN.Unreserve(ctx, &v.backends.owner); err != nil {
		return fmt.Errorf("VM %s: %w", v.Name(), err)
	}
	return nil
}

// endSwitch resumes a VM after its transfer, within a lease unless that is zero. The caller holds op.
func (v *VM) endSwitch(lease time.Time) {
	l := v.state()
	if l.job != switching {
		return
	}
	v.instances.setLease(lease)
	v.endJob(switching)
	if l.transfer.ran && v.machine().State() == hv.StatePaused {
		if err := v.machine().Resume(); err != nil {
			v.log.Logf(log.LevelError, "%v", err)
		}
	}
}

// IsSwitching reports whether a VM that was on is in a transfer.
func (v *VM) IsSwitching() bool { return v.state().job == switching }

// KeepLocal ends the transfer of a VM that is in ringo.yaml, and stays there.
func (v *VM) KeepLocal() {
	_ = v.operate(func() error {
		v.keepLocal()
		return nil
	})
}

func (v *VM) keepLocal() {
	if v.IsSwitching() {
		v.reserveLUNsAs(false)
		v.endSwitch(time.Time{})
	}
}

// reserveLUNsAs changes the kind of the reservations on the VM's LUNs.
func (v *VM) reserveLUNsAs(ha bool) {
	ctx, cancel := context.WithTimeout(context.Background(), switchTimeout)
	defer cancel()
	v.manager.env.SAN.SetHA(ctx, &v.backends.owner, ha)
}

// HandOver removes a VM from ringo.yaml after the cluster has taken it. A VM that is switching stays on this node.
func (e *Editor) HandOver(name string) error {
	if v := e.VMs.lookup(name); v != nil && v.IsSwitching() {
		v.reserveLUNsAs(true)
	}
	return e.remove(name, store.Any, transferring)
}

// TakeOver adds a former HA VM to ringo.yaml. It keeps its MAC addresses, its NVRAM and its identity. nvram is used
// only if the VM is not switching.
func (e *Editor) TakeOver(name string, definition, nvram []byte, x vmid.Identity) error {
	if err := e.defineTakenOver(name, definition, x); err != nil {
		return err
	}
	v, err := e.VMs.Find(name)
	switch {
	case err != nil:
	case v.IsSwitching():
		err = v.nvram.persist()
	default:
		err = v.nvram.Set(nvram)
	}
	if err == nil && v.nvram.Problem() != nil {
		err = fmt.Errorf("VM %s %w", name, v.nvram.Problem())
	}
	if err != nil {
		return errors.Join(err, e.HandOver(name))
	}
	return nil
}

func (e *Editor) defineTakenOver(name string, definition []byte, x vmid.Identity) error {
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	_, exists, err := tx.VMText(name)
	if exists != "" { // this node could not load it
		return fmt.Errorf("VM %s: %w", name, ErrExists)
	}
	if err != nil {
		return err
	}
	return e.commitReceived(tx, name, definition, x, keepMACs|transferring)
}

// switchSide makes a local VM an HA VM that awaits its adoption, or the reverse. The caller holds the config
// store's lock, and replaces the list of local VMs.
func (m *Manager) switchSide(v *VM, local []*VM) {
	var ha *haState
	if v.IsHA() {
		v.nvram.attachLocal(nil)
	} else {
		v.nvram.Attach(nil, nil)
		ha = &haState{vm: v, from: v.state().transfer.previous}
		v.SetKey(v.Key()) // a VM without backends has none yet, and an HA VM finds its ID by its key
	}
	if !m.HasIDs() { // a dormant ID stays behind, and the finalization may give the VM another
		v.id.Store(nil)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	v.ha.Store(ha)
	m.local, m.clustered = local, without(m.clustered, v)
	if ha != nil {
		m.clustered = append(m.clustered, v)
		delete(m.named, v.Name())
	} else {
		m.named[v.Name()] = v
	}
}

// checkTransfer fails while it is undecided whether a VM belongs to this node or to the cluster.
func (m *Manager) checkTransfer(name string) error {
	if m.env.Config == nil {
		return nil
	}
	if _, open := m.env.Config.Store().Transfer(name); open {
		return errSwitching(name)
	}
	return nil
}

func errSwitching(name string) error {
	return fmt.Errorf("VM %s: %w: its protection is being changed, which ends when this node has quorum", name, hv.ErrState)
}
