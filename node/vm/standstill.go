package vm

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/internal/wait"
	"ringo/node/store"
	"ringo/storage/block"
)

const (
	// standstillTime is how long a live restart waits for operations that are under way, and then for the settings' disk.
	standstillTime  = 10 * time.Second
	standstillRetry = 5 * time.Millisecond
)

// Standstill holds the settings and all VMs for a live restart. Guests run, but edits and operations wait until End: a
// power-off would free the frames that a record names, and a VM that starts would have no record.
type Standstill struct {
	manager *Manager
	tx      store.Tx
	held    []*VM
	ended   chan struct{}
}

// BeginStandstill also stores what the next start needs of the VMs that have no record.
func (m *Manager) BeginStandstill(ctx context.Context) (*Standstill, error) {
	ctx, cancel := context.WithTimeout(ctx, standstillTime)
	defer cancel()
	s := &Standstill{manager: m, ended: make(chan struct{})}
	for busy := s.tryHold(); busy != nil; busy = s.tryHold() {
		if !wait.Sleep(ctx, standstillRetry) {
			return nil, fmt.Errorf("VM %s: an operation on it does not end: %w", busy.Name(), ctx.Err())
		}
	}
	stored := make(chan error, 1)
	go s.store(s.held, stored)
	var err error
	select {
	case err = <-stored:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		s.End()
		return nil, fmt.Errorf("the node's settings are not stored: %w", err)
	}
	return s, nil
}

// tryHold takes all locks or none, so that one stuck VM blocks no other. It returns the VM that is busy.
func (s *Standstill) tryHold() *VM {
	s.tx = s.manager.env.Config.Lock()
	for _, v := range s.manager.List() {
		if !v.op.TryLock() {
			s.release()
			return v
		}
		s.held = append(s.held, v)
	}
	return nil
}

func (s *Standstill) release() {
	for _, v := range s.held {
		v.op.Unlock()
	}
	s.held = nil
	s.tx.Unlock()
}

// store writes the NVRAM of the VMs that are off. It lists those that are on or about to start, so that they boot with
// the node if they are not kept. It takes that list back when the standstill ends.
func (s *Standstill) store(all []*VM, result chan<- error) {
	m, settings := s.manager, s.manager.env.Config.Store()
	var names []string
	for _, v := range all {
		if !IsOn(v.machine().State()) && v.keeper().retriesNVRAM() {
			v.nvram.Flush()
		}
		if v.isActive() || !m.autostarted.Load() && m.autostarts(v) && v.state().starts == 0 {
			names = append(names, v.Name())
		}
	}
	before := settings.Running()
	result <- settings.SetRunning(names)
	<-s.ended
	if m.Open() == nil { // else the list is that of a shutdown
		_ = settings.SetRunning(before) // else they start once more
	}
}

// On returns the VMs that are on.
func (s *Standstill) On() []*VM {
	return slices.DeleteFunc(slices.Clone(s.held), func(v *VM) bool { return !IsOn(v.machine().State()) })
}

// End follows the Abort of each Departing.
func (s *Standstill) End() {
	all := s.held
	s.release()
	close(s.ended)
	for _, v := range all {
		_ = v.operate(func() error { return nil }) // which notices a guest that has ended meanwhile
	}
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

// Departing is a VM that is handed to the next start of the node.
type Departing struct {
	*hv.Handover
	// Definition is the one in effect, in YAML.
	Definition []byte
	CPU        *cpuid.Baseline
	Nested     []string
	BootedAt   time.Time

	vm *VM
}

// Depart fetches the evicted pages of a VM that is on. It may be called for several VMs at once.
func (s *Standstill) Depart(ctx context.Context, v *VM) (*Departing, error) {
	if err := v.CheckSettled(); err != nil {
		return nil, err
	}
	text, err := v.textInEffect(s.tx)
	if err != nil {
		return nil, err
	}
	d := &Departing{Definition: text, CPU: v.CPU(), Nested: v.machine().Nested(), BootedAt: time.Now().Add(-v.Status().Uptime), vm: v}
	if d.Handover, err = v.machine().StartHandover(ctx); err != nil {
		return nil, err
	}
	return d, nil
}

// VM returns the VM.
func (d *Departing) VM() *VM { return d.vm }

// FlushDisks makes the completed writes stable. The guest trusts them although it has not flushed them, since it has seen no
// power cut.
func (v *VM) FlushDisks(ctx context.Context) error {
	disks := v.backends.handles(func(k bundle.Disk) bool { return !k.ReadOnly })
	flushed := make(chan error, 1)
	go func() { flushed <- flush(disks) }()
	var err error
	select {
	case err = <-flushed:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("VM %s: its disks cannot be flushed: %w", v.Name(), err)
	}
	return nil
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
func (d *Departing) Abort() error { return d.vm.guard(d.Handover.Abort) }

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
