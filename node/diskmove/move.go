package diskmove

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/snapshot"
	"ringo/node/storage"
	"ringo/node/storage/chain"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/label"
	"ringo/storage/pool"
)

// Manager moves the disks of a node's VMs. Any goroutine may use it.
type Manager struct {
	Log       *log.Log
	Config    *store.Config
	VMs       *vm.Manager
	Editor    *vm.Editor
	Pools     *storage.Pools
	Disks     *hostdisk.Disks
	Snapshots *snapshot.Manager
}

// Options say where a disk goes: to one of Volume, SAN and Device.
type Options struct {
	Volume       string // POOL/NAME, which is created
	SAN          string // SAN/NUMBER
	Device       string
	Erase        bool // the LUN or device may hold data
	DeleteSource bool // the source volume goes to the trash afterwards
	Decrypt      bool // the disk may leave an encrypted pool for anything else
}

// Move is a move that is planned. Run makes it, and Close gives it up.
type Move struct {
	*vm.DiskMove
	manager *Manager
	name    string // of the VM
	options Options
	vm      *vm.VM
	release func()

	checkpoints []snapshot.Checkpoint // of the snapshots that move with the disk
	chain       *chain.Chain          // nil without any
}

// find returns a VM of this node. A stopped HA VM is assigned to this node until unpin is called.
func (m *Manager) find(name string) (v *vm.VM, unpin func(), err error) {
	if v, err = m.VMs.Find(name); err == nil {
		return v, func() {}, nil
	}
	if v, unpin, err = m.VMs.Pin(name); err != nil {
		return nil, nil, err
	}
	return v, sync.OnceFunc(unpin), nil
}

// Close ends the move.
func (m *Move) Close() { m.release() }

// Size returns the total bytes that Run reports as progress.
func (m *Move) Size() uint64 { return m.snapshotBytes() + m.Info().Size }

// Plan checks a move, and keeps other jobs from the VM until its end.
func (m *Manager) Plan(name string, disk int, o Options) (*Move, error) {
	v, unpin, err := m.find(name)
	if err != nil {
		return nil, err
	}
	v.ApplyPending()
	job, err := m.Editor.MoveDisk(v, disk, bundle.Disk{Volume: o.Volume, SAN: o.SAN, Device: o.Device})
	if err != nil {
		unpin()
		return nil, err
	}
	end := m.Snapshots.BeginMove(name)
	move := &Move{DiskMove: job, manager: m, name: name, options: o, vm: v, release: sync.OnceFunc(func() {
		end()
		job.Close()
		unpin()
	})}
	if err = move.checkSource(); err == nil {
		err = move.checkDestination()
	}
	if err == nil {
		err = m.Snapshots.DeleteSuperseded(name)
	}
	if err == nil {
		err = move.planSnapshots()
	}
	if err != nil {
		move.Close()
		return nil, fmt.Errorf("VM %s: disk %d: %w", name, disk, err)
	}
	return move, nil
}

// hasVolume reports whether the pool of POOL/NAME has a volume whose name matches NAME.
func (m *Move) hasVolume(full string, matches func(other, name string) bool) (bool, error) {
	p, name, err := m.manager.Pools.Volume(full)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool { return matches(v.Name, name) }), nil
}

func (m *Move) checkSource() error {
	from := m.From
	switch {
	case !m.options.DeleteSource:
	case from.SAN != "" || from.Device != "":
		return fmt.Errorf("%w: delete-source: only a volume can go to the trash, and this is %s", vm.ErrCannotMove, from.Source())
	case from.Volume != "":
		return m.checkUnshared(context.Background())
	}
	return nil
}

// checkUnshared fails unless it is certain that no other VM on any node names the source volume.
func (m *Move) checkUnshared(ctx context.Context) error {
	volume := m.From.Volume
	users, err := m.manager.VMs.OtherUsers(ctx, m.name, []string{volume})
	switch {
	case len(users[volume]) > 0:
		return fmt.Errorf("delete-source: volume %s is %w by another VM, %s", volume, errdefs.ErrInUse, users[volume][0])
	case err != nil:
		return fmt.Errorf("delete-source: volume %s may be %w: %v", volume, errdefs.ErrInUse, err)
	}
	return nil
}

// create makes the destination volume. In a cluster pool it has at least the copies of the source.
func (m *Move) create() error {
	pools := m.manager.Pools
	p, name, err := pools.Volume(m.To.Volume)
	if err != nil {
		return err
	}
	// A size that the pool takes; other sectors are refused when both disks are open.
	sector := uint64(p.Sector())
	size := (m.Info().Size + sector - 1) / sector * sector
	if m.chain != nil {
		size = m.chain.FirstSize()
	}
	if shared := pools.SlabPool(m.To.Volume); shared != nil {
		return shared.CreateWith(name, size, shared.CopiesFor(pools.Copies(m.From.Volume)))
	}
	return p.Create(name, size)
}

// checkDestination refuses a destination that any VM's definition names, even if that VM is off.
func (m *Move) checkDestination() error {
	if err := m.manager.Pools.CheckStaysEncrypted(m.From.Volume, m.To.Volume); err != nil && !m.options.Decrypt {
		return err
	}
	if m.To.Volume != "" {
		exists, err := m.hasVolume(m.To.Volume, func(other, name string) bool { return other == name })
		if exists {
			err = fmt.Errorf("volume %s: %w", m.To.Volume, pool.ErrExists)
		}
		if users := m.manager.VMs.VolumeUsers()[m.To.Volume]; err == nil && len(users) > 0 {
			err = fmt.Errorf("volume %s is %w by VM %s", m.To.Volume, errdefs.ErrInUse, users[0])
		}
		return err
	}
	tx := m.manager.Config.Lock()
	defer tx.Unlock()
	b, users := tx.Bundle(), m.manager.VMs.DiskUsers(tx)
	if m.To.Device != "" {
		return m.manager.Disks.CheckUnused(m.To.Device, b.Pools, users)
	}
	for _, v := range users {
		for _, d := range v.DisksAndMedia() {
			if b.SameUnit(d.SAN, m.To.SAN) {
				return fmt.Errorf("LUN %s is %w by VM %s", m.To.SAN, errdefs.ErrInUse, v.Name)
			}
		}
	}
	return nil
}

// Run moves the disk with its snapshots. After an error or a cancellation, the VM keeps its old volume and the new one
// is deleted. The exception is vm.ErrInDoubt.
func (m *Move) Run(ctx context.Context, progress func(done, total uint64)) error {
	defer m.Close()
	pools := m.manager.Pools
	if m.To.Volume != "" {
		if err := m.create(); err != nil {
			return err
		}
	}
	switch err := m.copy(ctx, progress); {
	case errors.Is(err, vm.ErrInDoubt):
		return fmt.Errorf("VM %s has %s or %s, which are equal; its definition will tell: %w", m.name, m.From.Source(), m.To.Source(), err)
	case err != nil && m.To.Volume != "" && len(m.manager.VMs.VolumeUsers()[m.To.Volume]) == 0:
		return errors.Join(err, m.manager.Snapshots.DeleteSuperseded(m.name), pools.DeleteVolumes([]string{m.To.Volume}))
	case err != nil:
		return err
	}
	m.manager.Log.Infof("VM %s: its disk has moved from %s to %s", m.name, m.From.Source(), m.To.Source())
	if err := m.manager.Snapshots.DeleteSuperseded(m.name); err != nil {
		return fmt.Errorf("the disk has moved, but %s is still there with its snapshots: %s", m.From.Source(), advice.Text(err))
	}
	if !m.options.DeleteSource || m.From.Volume == "" {
		return nil
	}
	p, name, err := pools.Volume(m.From.Volume)
	if err == nil {
		err = m.checkUnshared(ctx) // the copy may have taken hours
	}
	if err == nil {
		err = p.MoveToTrash(name)
	}
	if err != nil {
		return fmt.Errorf("the disk has moved, but volume %s is still there: %s", m.From.Volume, advice.Text(err)) // it is no refusal
	}
	return nil
}

func (m *Move) copy(ctx context.Context, progress func(done, total uint64)) error {
	first, size := m.snapshotBytes(), m.Size()
	if m.KeepEqual = m.chain != nil; m.KeepEqual {
		if err := m.copySnapshots(ctx, func(done uint64) { progress(min(done, first), size) }); err != nil {
			return err
		}
	}
	return m.DiskMove.Run(ctx, m.prepare, func(done, total uint64) { progress(first+done, first+total) })
}

// prepare erases a LUN or device if that is allowed, and otherwise checks that it is empty. The copy alone would leave
// the labels at the end of a larger destination.
func (m *Move) prepare(d block.Disk) error {
	if m.To.Volume != "" {
		return nil
	}
	if m.options.Erase {
		return label.Erase(d)
	}
	if err := hostdisk.CheckEmpty(d); err != nil {
		return fmt.Errorf("%s: %w", m.To.Source(), err)
	}
	return nil
}
