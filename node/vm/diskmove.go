package vm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/hv"
	"ringo/internal/lazyregexp"
	"ringo/node/log"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/clusterpool"
	"ringo/storage/relocate"
)

// quiesceTimeout bounds the wait for a VM's in-flight requests before its disk is mirrored.
const quiesceTimeout = 10 * time.Second

// DiskMove is the job of moving one disk of a VM to another backend. The VM may be on.
type DiskMove struct {
	From, To bundle.Disk
	// KeepEqual is passed to relocate.Move.
	KeepEqual bool

	editor *Editor
	vm     *VM
	index  int
	disk   *block.Handle // the running VM's, or opened for the move
	opened bool
}

// MoveDisk begins the job, and Close ends it. Only Volume, SAN or Device of to is used.
func (e *Editor) MoveDisk(v *VM, index int, to bundle.Disk) (*DiskMove, error) {
	m := &DiskMove{editor: e, vm: v, index: index, To: to}
	if err := v.operate(func() error { return v.beginJob(movingDisk) }); err != nil {
		return nil, err
	}
	err := v.operate(m.openSource)
	if err == nil {
		err = m.plan()
	}
	if err == nil {
		err = v.operate(v.dropSecondaries)
	}
	if err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// Close ends the job.
func (m *DiskMove) Close() {
	if m.opened {
		_ = m.disk.Close() // it was only read
	}
	m.vm.endJob(movingDisk)
}

// Info describes the disk as the guest sees it.
func (m *DiskMove) Info() block.Info { return m.disk.Info() }

// openSource finds the disk. The caller holds op.
func (m *DiskMove) openSource() (err error) {
	v, d := m.vm, m.vm.Definition()
	state := v.machine().State()
	if m.index < 0 || m.index >= len(d.Disks) {
		return fmt.Errorf("VM %s: %w: %d; it has %d, numbered from 0", d.Name, ErrNoDisk, m.index, len(d.Disks))
	}
	switch m.From = d.Disks[m.index]; {
	case state == hv.StateCrashed:
		return fmt.Errorf("VM %s: %w: it has crashed; stop it first", d.Name, hv.ErrState)
	case m.From.MultiWriter:
		return fmt.Errorf("VM %s: %w: its disk %d is multi-writer, and the other writers would not follow", d.Name, ErrCannotMove, m.index)
	case !m.defines(m.From):
		return fmt.Errorf("VM %s: %w: its disk %d was changed since it was started; restart it, or change it back", d.Name, ErrCannotMove, m.index)
	case IsOn(state):
		m.disk = v.backends.Disk(m.index).(*block.Handle)
		return nil
	}
	m.disk, err = m.open(&d.Disks[m.index])
	m.opened = err == nil
	return err
}

func (m *DiskMove) open(d *bundle.Disk) (*block.Handle, error) {
	return m.vm.backends.openDisk(m.vm.manager.env.Config.Bundle(), m.vm.Definition(), d, false)
}

// defines reports whether the VM's latest definition has the given disk at the position of the one
// being moved.
func (m *DiskMove) defines(d bundle.Disk) bool {
	all := m.vm.Latest().Disks
	return m.index < len(all) && all[m.index] == d
}

var serials = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

// plan completes To, and checks that the VM can use it and that the change can be stored.
func (m *DiskMove) plan() error {
	v, vms := m.vm, m.vm.manager
	// A virtio disk defaults to its backend's serial number, and guests mount by that.
	m.To.Serial = m.From.Serial
	if own := m.Info().Serial; m.To.Serial == "" && m.From.Bus.TakesSerialOfBackend() && serials.MatchString(own) {
		m.To.Serial = own[:min(len(own), bundle.MaxSerial)]
	}
	text, err := vms.TextInEffect(v)
	if err == nil {
		text, err = m.redefined(text)
	}
	if err != nil {
		return err
	}
	d, err := vms.Validate(v.Name(), text)
	if err != nil {
		return err
	}
	m.To = d.Disks[m.index]
	err = v.keeper().checkDiskMove(text)
	if cluster := vms.ha.member(); err == nil && cluster != nil && m.To.SAN != "" {
		if user := cluster.WriterOf(m.To.SAN); user != "" {
			err = fmt.Errorf("VM %s: %w: LUN %s is in use by %s", v.Name(), ErrCannotMove, m.To.SAN, user)
		}
	}
	return err
}

// redefined returns a definition in which the disk has its new backend.
func (m *DiskMove) redefined(definition []byte) ([]byte, error) {
	text, ok, err := settings.EditEntry(definition, "disks", m.index, [][2]string{
		{"volume", m.To.Volume}, {"san", m.To.SAN}, {"device", m.To.Device}, {"image", ""}, {"ram", ""}, {"backup", ""}, {"size", ""}, {"sector", ""}, {"format", ""}, {"serial", m.To.Serial},
	})
	if err == nil && !ok {
		err = fmt.Errorf("%w: %d", ErrNoDisk, m.index)
	}
	return text, err
}

// Run copies the disk, changes the definition and switches the VM over. check may refuse or erase the
// destination before the copy. After an error the VM keeps the source disk, unless the error is
// ErrInDoubt: then the VM has stopped on this node, and both disks have all its writes.
func (m *DiskMove) Run(ctx context.Context, check func(block.Disk) error, progress func(done, total uint64)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.vm.manager.env.Life, cancel)()
	writable := m.To
	writable.ReadOnly = false
	move, err := m.mirror(ctx, &writable, check)
	if err != nil {
		return err
	}
	move.KeepEqual = m.KeepEqual
	if err = move.Copy(ctx, progress); errors.Is(err, relocate.ErrClosed) {
		err = fmt.Errorf("VM %s: %w: it was turned off meanwhile", m.vm.Name(), hv.ErrState)
	}
	if err != nil {
		return errors.Join(err, move.Cancel())
	}
	switch {
	case m.opened:
		if err := m.disk.Close(); err != nil {
			return err
		}
		return m.commit()
	case m.To.ReadOnly: // it gets no reservation from now on
		if err := move.Cancel(); err != nil {
			return err
		}
		if move, err = m.mirror(ctx, &m.To, func(block.Disk) error { return nil }); err != nil {
			return err
		}
	}
	if err := m.commit(); errors.Is(err, ErrInDoubt) {
		return err // both disks are written until the VM closes them
	} else if err != nil {
		return errors.Join(err, move.Cancel())
	}
	m.vm.backends.volumes.each(func(d *clusterpool.Disk) { // an adoption must not find the source once that is outdated
		if err := d.Stamp(); err != nil {
			m.vm.log.Logf(log.LevelWarn, "VM %s: the headers of its volumes do not have its new definition yet: %v", m.vm.Name(), err)
		}
	})
	if err := move.Switch(); err != nil {
		m.vm.log.Logf(log.LevelWarn, "VM %s: closing %s: %v", m.vm.Name(), m.From.Source(), err)
	}
	return m.adopt()
}

// mirror opens the destination, and mirrors the VM's writes to it.
func (m *DiskMove) mirror(ctx context.Context, d *bundle.Disk, check func(block.Disk) error) (move *relocate.Move, err error) {
	to, err := m.open(d)
	if err != nil {
		return nil, err
	}
	start := func() (err error) {
		move, err = relocate.Start(m.disk, to)
		return err
	}
	if err = relocate.Check(m.Info(), to.Info()); err == nil {
		err = check(to)
	}
	if err == nil && m.opened {
		err = start()
	} else if err == nil {
		ctx, cancel := context.WithTimeout(ctx, quiesceTimeout)
		defer cancel()
		err = m.vm.operate(func() error { return m.vm.machine().Quiesce(ctx, start) })
	}
	switch {
	case err == nil:
		return move, nil
	case move != nil:
		return nil, errors.Join(err, move.Cancel())
	}
	return nil, errors.Join(err, to.Close())
}

// commitRetry is the delay before a change with unknown outcome is retried.
const commitRetry = time.Second

// commit makes the changed definition durable. A change whose outcome is unknown may still take
// effect, so from then on it is repeated until it has, or the VM or the node ends.
func (m *DiskMove) commit() error {
	v := m.vm
	doubt := m.store()
	if !errors.Is(doubt, ErrInDoubt) {
		return doubt
	}
	v.log.Logf(log.LevelWarn, "VM %s: disk %d is written in both places until its new definition is stored: %v", v.Name(), m.index, doubt)
	for !v.state().deleted {
		select {
		case <-time.After(commitRetry):
		case <-v.manager.env.Life.Done():
			return doubt
		}
		if err := m.store(); err == nil || errors.Is(err, store.ErrChanged) {
			return err
		}
	}
	return doubt
}

// store makes one attempt to change the definition.
func (m *DiskMove) store() error {
	v := m.vm
	return v.keeper().amend(m.editor, true, func(text []byte) ([]byte, error) {
		switch {
		case v.state().deleted:
			return nil, errDeleted(v)
		case m.defines(m.To):
			return text, nil
		case !m.defines(m.From):
			return nil, fmt.Errorf("VM %s: disk %d: %w", v.Name(), m.index, store.ErrChanged)
		}
		return m.redefined(text)
	})
}

// adopt records the new disk in the running instance. If nothing else differs, no change stays pending.
func (m *DiskMove) adopt() error {
	v := m.vm
	tx := v.manager.env.Config.Lock()
	defer tx.Unlock()
	return v.operate(func() (err error) {
		now := *v.instances.current.Load()
		last := now.def
		if !IsOn(now.machine.State()) {
			return nil // it gets the whole definition before it starts
		}
		if now.text, err = m.redefined(now.text); err != nil {
			return err
		}
		now.def = new(*last)
		now.def.Disks = slices.Clone(last.Disks)
		now.def.Disks[m.index] = m.To
		v.manager.env.Storage.MoveRAMDisks(last, now.def)
		v.backends.moved(m.index)
		v.instances.amend(&now)
		return nil
	})
}
