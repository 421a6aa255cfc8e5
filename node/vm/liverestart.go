package vm

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/storage/block"
)

// SuspendStarts keeps all VMs from starting until resume is called. It stores which ones are on or about to start, so that
// they boot with the node if a live restart does not keep them.
func (m *Manager) SuspendStarts() (resume func(), err error) {
	if m.stopping.Load() || m.closing.Swap(true) {
		return nil, m.Open()
	}
	settings := m.env.Config.Store()
	before := settings.Running()
	resume = func() {
		_ = settings.SetRunning(before) // else they start once more
		m.closing.Store(false)
	}
	var names []string
	for _, v := range m.Local() {
		v.op.Lock() // a start that has begun is through then
		if v.isActive() || !m.autostarted.Load() && m.autostarts(v) && v.state().starts == 0 {
			names = append(names, v.Name())
		}
		v.op.Unlock()
	}
	if err := settings.SetRunning(names); err != nil {
		resume()
		return nil, err
	}
	return resume, nil
}

// StartOnlyThoseThatRan has Autostart leave out the VMs that were off before a live restart.
func (m *Manager) StartOnlyThoseThatRan() {
	ran := m.env.Config.Store().Running()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.autostart = slices.DeleteFunc(slices.Clone(m.autostart), func(v *VM) bool { return !slices.Contains(ran, v.Name()) })
}

// CheckSettled returns what a VM is in the middle of; nil if it is simply on or off.
func (v *VM) CheckSettled() error {
	switch l := v.state(); {
	case l.job != noJob:
		return errBusy(v, l.job)
	case l.resuming != nil:
		return fmt.Errorf("VM %s: it resumes from hibernation", v.Name())
	case l.phase == shuttingDown:
		return fmt.Errorf("VM %s: its guest was asked to shut down", v.Name())
	}
	return nil
}

// Departing is a VM that is handed to the next start of the node. It admits no other operation until Abort, since a
// power-off would free the frames that its record names.
type Departing struct {
	*hv.Handover
	// Definition is the one in effect, in YAML.
	Definition []byte
	CPU        *cpuid.Baseline
	Nested     []string
	BootedAt   time.Time

	vm *VM
}

// Depart reserves a VM that is on, and fetches its evicted pages.
func (v *VM) Depart(ctx context.Context) (*Departing, error) {
	described := v.Definition()
	text, err := v.manager.TextInEffect(v)
	if err != nil {
		return nil, err
	}
	d := &Departing{Definition: text, vm: v}
	v.op.Lock()
	err = v.guard(func() error {
		if err := v.CheckSettled(); err != nil {
			return err
		}
		if v.Definition() != described {
			return fmt.Errorf("VM %s: %w: its definition has changed just now; try again", v.Name(), hv.ErrState)
		}
		d.CPU, d.Nested = v.CPU(), v.machine().Nested()
		d.BootedAt = time.Now().Add(-v.Status().Uptime)
		d.Handover, err = v.machine().StartHandover(ctx)
		return err
	})
	if err != nil {
		v.op.Unlock()
		return nil, err
	}
	return d, nil
}

// VM returns the VM.
func (d *Departing) VM() *VM { return d.vm }

// Flush makes the completed writes stable. The guest trusts them although it has not flushed them, since it has seen no
// power cut.
func (d *Departing) Flush(ctx context.Context) error {
	disks := d.vm.backends.handles(func(k bundle.Disk) bool { return !k.ReadOnly })
	flushed := make(chan error, 1)
	go func() { flushed <- flush(disks) }()
	select {
	case err := <-flushed:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// RAMDisks yields the disks that exist only in the node's memory, with their indices.
func (d *Departing) RAMDisks() iter.Seq2[int, block.Disk] {
	return func(yield func(int, block.Disk) bool) {
		for i, k := range d.vm.Definition().Disks {
			if !k.ReadOnly && (k.RAM != 0 || k.Image != "") && !yield(i, d.vm.backends.Disk(i)) {
				return
			}
		}
	}
}

// Addresses and Connections return what Incoming.ExpectAddresses and Incoming.ExpectConnections take.
func (d *Departing) Addresses() []byte { return d.vm.manager.env.Networks.Learned(d.vm.Definition()) }

// Connections yields the firewall's table in pieces.
func (d *Departing) Connections() iter.Seq[[]byte] {
	return d.vm.manager.env.Networks.Connections(d.vm.Definition())
}

// Abort lets the VM go on.
func (d *Departing) Abort() error {
	err := d.vm.guard(d.Handover.Abort)
	d.vm.op.Unlock()
	return errors.Join(err, d.vm.operate(func() error { return nil })) // which notices a guest that has ended meanwhile
}

// ReceiveKept prepares a VM for the frames and the state that the last start has handed over.
func (v *VM) ReceiveKept(definition []byte, cpu *cpuid.Baseline, nested []string) (*Incoming, error) {
	if err := v.SetBaseline(cpu); err != nil {
		return nil, err
	}
	return v.ReceiveSavedState(definition, nested)
}

// Continue activates a VM of ReceiveKept, and applies the changes that were pending and need no restart.
func (in *Incoming) Continue(run bool) error {
	if err := in.Activate(run); err != nil {
		return err
	}
	go in.vm.applyLiveChanges()
	return nil
}
