package vm

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/internal/wait"
	"ringo/node/log"
	"ringo/node/storage/shares"
	"ringo/storage/block"
	"ringo/storage/clusterpool"
	"ringo/storage/relocate"
)

// patience says how long a disk is tried while its storage is not there yet.
type patience struct{ limit, pause time.Duration }

var (
	// The node's management starts only after the local disks, so that nobody else can write to them before.
	localPatience  = patience{limit: 10 * time.Second, pause: 5 * time.Millisecond}
	sharedPatience = patience{limit: 2 * time.Minute, pause: 100 * time.Millisecond}
)

// keptDisk is a disk of a kept VM that has to be opened again.
type keptDisk struct {
	*block.Deferred
	files *bundle.Bundle
	vm    *bundle.VM
	def   *bundle.Disk
	epoch uint64 // of a cluster volume that the VM writes to
}

// keptMedium is the same for a CD.
type keptMedium struct {
	*block.Deferred
	drive  int
	source bundle.CDROM
}

// needsStorage is false for a disk in the node's memory, and for one of a backup, which opens at its first read.
func needsStorage(d *bundle.Disk) bool { return d.Device != "" || d.Volume != "" || d.SAN != "" }

func (k *Kept) deferDisk(b *bundle.Bundle, v *bundle.VM, i int) (*block.Handle, error) {
	info, err := infoOf(k.description.Disks, i)
	if err != nil {
		return nil, err
	}
	d := &keptDisk{Deferred: block.NewDeferred(info), files: b, vm: v, def: &v.Disks[i]}
	k.disks = append(k.disks, d)
	return block.NewHandle(d.Deferred, false, d.Close), nil
}

func (k *Kept) deferMedium(drive int, source bundle.CDROM) (block.Disk, error) {
	info, err := infoOf(k.description.Media, drive)
	if err != nil {
		return nil, err
	}
	if info.Sector == 0 {
		return nil, errors.New("it was empty before the node's live restart")
	}
	m := &keptMedium{Deferred: block.NewDeferred(info), drive: drive, source: source}
	k.media = append(k.media, m)
	return m.Deferred, nil
}

// isLocal reports whether a disk is one of the node's own. A cluster pool may not be known yet, but no ringo.yaml has it.
func (k *Kept) isLocal(d *keptDisk) bool {
	pool, _, _ := strings.Cut(d.def.Volume, "/")
	for _, p := range k.vm.manager.env.Config.Bundle().Pools {
		if p.Name == pool {
			return true
		}
	}
	return d.def.Device != ""
}

// OpenLocalDisks opens the disks that no other node reaches. The node's drivers and pools have started.
func (k *Kept) OpenLocalDisks(ctx context.Context) error {
	k.notePools()
	return k.openDisks(ctx, localPatience, k.isLocal)
}

// awaitPools lets a guest that reboots early find a kernel that is in a volume.
func (k *Kept) awaitPools() {
	select {
	case <-k.poolsOpen:
	case <-time.After(sharedPatience.limit):
	}
}

func (k *Kept) openSharedDisks(ctx context.Context) error {
	return k.openDisks(ctx, sharedPatience, func(d *keptDisk) bool { return !k.isLocal(d) })
}

func (k *Kept) openDisks(ctx context.Context, p patience, which func(*keptDisk) bool) error {
	errs := make([]error, len(k.disks))
	var opening sync.WaitGroup
	for i, d := range k.disks {
		if !which(d) {
			continue
		}
		opening.Go(func() {
			open := func() error { return k.vm.guard(func() error { return k.openDisk(d) }) }
			if err := p.try(ctx, d.Deferred, open, mayComeLater); err != nil {
				errs[i] = fmt.Errorf("its disk %s: %w", d.def.Source(), err)
			}
		})
	}
	opening.Wait()
	return errors.Join(errs...)
}

// try calls open until it succeeds or fails for good. It ends without an error once the VM has closed the disk.
func (p patience) try(ctx context.Context, d *block.Deferred, open func() error, temporary func(error) bool) error {
	for end := time.Now().Add(p.limit); d.IsAwaited(); {
		err := open()
		if !d.IsAwaited() {
			break
		}
		if !temporary(err) || time.Now().After(end) || !wait.Sleep(ctx, p.pause) {
			return err
		}
	}
	return nil
}

func (k *Kept) openDisk(d *keptDisk) error {
	disk, err := k.vm.backends.openDisk(d.files, d.vm, d.def, false)
	if err != nil {
		return err
	}
	if d.epoch != 0 { // opening takes a volume anew that the node has lost since checkVolumes
		if now, err := k.epochOf(d); err != nil || now != d.epoch {
			return errors.Join(errors.New("the node has lost it meanwhile"), disk.Close())
		}
	}
	return d.Attach(relocate.Emulate(disk))
}

// checkVolumes fails unless the node has held the VM's cluster volumes throughout. The node has a lease.
func (k *Kept) checkVolumes() (err error) {
	for _, d := range k.disks {
		if d.def.Volume == "" || k.isLocal(d) {
			continue
		}
		if d.def.ReadOnly {
			err = k.checkStillRead(d)
		} else {
			d.epoch, err = k.epochOf(d)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *Kept) epochOf(d *keptDisk) (uint64, error) {
	p, name, err := k.clusterPoolOf(d)
	if err != nil {
		return 0, err
	}
	holder, _ := k.vm.keeper().holder()
	return p.KeptEpoch(name, holder)
}

func (k *Kept) checkStillRead(d *keptDisk) error {
	p, name, err := k.clusterPoolOf(d)
	if err != nil {
		return err
	}
	return p.CheckStillRead(name)
}

func (k *Kept) clusterPoolOf(d *keptDisk) (p *clusterpool.Pool, name string, err error) {
	pool, name, _ := strings.Cut(d.def.Volume, "/")
	if p = k.vm.manager.env.Storage.Pools().ClusterPool(d.def.Volume); p == nil {
		return nil, "", fmt.Errorf("the cluster has no pool %s", pool)
	}
	return p, name, nil
}

// openMedium opens a CD again. The VM runs on without one that does not come back, and its reads fail.
func (k *Kept) openMedium(ctx context.Context, m *keptMedium) {
	v := k.vm
	open := func() error {
		medium, err := v.manager.OpenMedium(v.Name(), m.source)
		if err != nil {
			return err
		}
		v.drives.noteISO(m.drive, m.source)
		return m.Attach(block.NewHandle(medium, true, medium.Close))
	}
	temporary := func(err error) bool {
		return mayComeLater(err) || m.source.Share != "" && !shares.IsUnusable(err)
	}
	if err := sharedPatience.try(ctx, m.Deferred, func() error { return v.guard(open) }, temporary); err != nil {
		_ = m.Close() // nothing is attached
		v.drives.all[m.drive].lacking.Store(&err)
		v.log.Logf(log.LevelWarn, "VM %s: the medium in CD drive %d cannot be read since the live restart: %v", v.Name(), m.drive, err)
	}
}
