package pool

import (
	"fmt"

	"ringo/storage/block"
)

// Info describes a volume.
type Info struct {
	Name  string
	Size  uint64
	Used  uint64 // bytes that it takes in the pool
	InUse bool
	// Snapshot: says that the volume is read-only, and shares its extents with its origin.
	Snapshot bool
}

// Volumes lists the volumes by name.
func (p *Pool) Volumes() []Info {
	p.admin.Lock()
	defer p.admin.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	var list []Info
	for _, v := range p.state.sorted() {
		list = append(list, Info{v.name, v.size, uint64(v.used-v.zeroes) * p.extent, v.disk != nil, v.flags&flagSnapshot != 0})
	}
	return list
}

// Create makes an empty volume.
func (p *Pool) Create(name string, size uint64) error {
	p.admin.Lock()
	defer p.admin.Unlock()
	if _, err := p.add(name, size, 0); err != nil {
		return err
	}
	return p.commit()
}

// Delete removes a volume and frees its extents.
func (p *Pool) Delete(name string) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	v, err := p.findUnused("delete", name)
	if err != nil {
		return err
	}
	p.record(nil, func(*pendingChanges) { p.remove(v) })
	return p.commit()
}

// Rename gives a volume another name, also while it is in use.
func (p *Pool) Rename(name, next string) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	v := p.state.byName(name)
	if v == nil {
		return fmt.Errorf("rename volume %q: %w", name, ErrAbsent)
	}
	if err := p.checkNameFree(next); err != nil {
		return fmt.Errorf("rename volume %q: %w", name, err)
	}
	p.record(v, func(*pendingChanges) {
		v.name = next
		p.recordVolume(v)
	})
	return p.commit()
}

// Resize changes the size of a volume, also while it is in use. Data beyond a smaller size is lost.
func (p *Pool) Resize(name string, size uint64) error { return p.resize(name, size, false) }

// ResizeKeeping is Resize, but a volume that shrinks can be restored from the trash as it was,
// if the pool has room for a snapshot of it.
func (p *Pool) ResizeKeeping(name string, size uint64) error { return p.resize(name, size, true) }

func (p *Pool) resize(name string, size uint64, keep bool) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	v := p.state.byName(name)
	if v == nil {
		return fmt.Errorf("resize volume %q: %w", name, ErrAbsent)
	}
	if err := p.checkSize(size); err != nil {
		return fmt.Errorf("resize volume %q: %w", name, err)
	}
	if v.flags&flagImport != 0 || v.disk != nil && v.disk.thick.Load() {
		return fmt.Errorf("resize volume %q: %w", name, ErrInUse)
	}
	if v.flags&flagSnapshot != 0 {
		return fmt.Errorf("resize volume %q: %w: it is a snapshot", name, block.ErrReadOnly)
	}
	d := v.disk
	if d == nil {
		p.locked(func() { d = p.attach(v, false) })
		defer d.close()
	}
	if keep && size < v.size {
		if err := p.trashCopy(d); err != nil {
			return fmt.Errorf("resize volume %q: %w", name, err)
		}
	}
	if err := d.resize(size); err != nil {
		return fmt.Errorf("resize volume %q: %w", name, err)
	}
	if f := d.resized.Load(); f != nil {
		(*f)()
	}
	return p.commit()
}

func (d *Disk) resize(size uint64) (err error) {
	d.change.Lock()
	defer d.change.Unlock()
	p, v := d.pool, d.volume
	before := v.extents(p.extent)
	if size >= v.size {
		// An earlier, larger size may have left data in the last extent.
		d.gate.Wait()
		clearRest := func() error { return d.clear(v.size, min(size, uint64(v.extents(p.extent))*p.extent)) }
		if p.elastic != nil {
			err = d.prepareGrowth(size)
		} else {
			err = p.allocators.run(clearRest)
		}
		if err != nil {
			return err
		}
	} else {
		d.size.Store(size)
	}
	var gone pendingFree
	p.record(v, func(*pendingChanges) {
		if size > v.size {
			if err = p.state.chargeFor(p.state.growth(v, p.state.tableLength(size), v.private)); err != nil {
				return
			}
		}
		p.state.resize(v, size, &gone)
		p.recordVolume(v)
		p.hideBase(v, before)
	})
	d.size.Store(v.size)
	d.deferFree(gone)
	return err
}

// add enters a new volume.
func (p *Pool) add(name string, size uint64, flags uint8) (v *volume, err error) {
	if err := p.writable(); err != nil {
		return nil, err
	}
	if err := p.checkNameFree(name); err != nil {
		return nil, fmt.Errorf("create volume: %w", err)
	}
	if err := p.checkSize(size); err != nil {
		return nil, fmt.Errorf("create volume %q: %w", name, err)
	}
	if !p.admits(1, p.markRuns(size)) {
		return nil, fragmented(fmt.Sprintf("create volume %q", name))
	}
	p.record(nil, func(*pendingChanges) {
		id := p.state.freeID()
		if err = p.state.define(nil, id, size, flags, name); err == nil {
			v = p.state.volumes[id]
			p.recordVolume(v)
			if flags&flagImport != 0 {
				p.hideBase(v, 0)
			}
		}
	})
	if err != nil {
		return nil, fmt.Errorf("create volume %q: %w", name, err)
	}
	return v, nil
}

// remove deletes a volume. The caller holds p.mu or has exclusive use of the pool.
func (p *Pool) remove(v *volume) {
	p.pending.deleted(v.id)
	delete(p.state.volumes, v.id)
	p.state.forget(v, &p.pendingFree)
}

// findUnused finds a volume that is not in use.
func (p *Pool) findUnused(what, name string) (*volume, error) {
	v := p.state.byName(name)
	switch {
	case v == nil:
		return nil, fmt.Errorf("%s volume %q: %w", what, name, ErrAbsent)
	case v.disk != nil:
		return nil, fmt.Errorf("%s volume %q: %w", what, name, ErrInUse)
	}
	return v, nil
}

// checkNameFree checks that a name is valid and not taken.
func (p *Pool) checkNameFree(name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state.byName(name) != nil || p.state.inTrash(name) != nil {
		return fmt.Errorf("%q: %w", name, ErrExists)
	}
	return nil
}

// checkSize validates the size of a volume.
func (p *Pool) checkSize(size uint64) error {
	sector := uint64(p.below.Info().Sector)
	if most := maxExtents * p.extent; size == 0 || size%sector != 0 || size > most {
		return sizeError(fmt.Sprintf("%d bytes: the size must be a multiple of %d, and at most %d", size, sector, most))
	}
	return nil
}

// sizeError is a block.ErrRange without its text, which is about requests.
type sizeError string

func (e sizeError) Error() string { return string(e) }
func (sizeError) Unwrap() error   { return block.ErrRange }
