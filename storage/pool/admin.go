package pool

import (
	"fmt"
	"strings"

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
func (p *Pool) Volumes() []Info { return p.WithPrefix("") }

// WithPrefix returns those of Volumes whose names begin with a prefix. Its work does not depend on the others.
func (p *Pool) WithPrefix(prefix string) (list []Info) {
	p.admin.Lock()
	defer p.admin.Unlock()
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	first, _ := p.meta.state.position(prefix)
	for _, v := range p.meta.state.named[first:] {
		if !strings.HasPrefix(v.name, prefix) {
			break
		}
		list = append(list, Info{v.name, v.size, uint64(v.used-v.zeroes) * p.extent, v.disk != nil, v.flags&flagSnapshot != 0})
	}
	return list
}

// Has reports whether a volume exists and is complete.
func (p *Pool) Has(name string) (has bool) {
	p.meta.locked(func() {
		v := p.meta.state.byName(name)
		has = v != nil && v.flags&flagImport == 0
	})
	return has
}

// SizeOf returns the size of a volume that Has finds, or 0. It waits for no disk.
func (p *Pool) SizeOf(name string) (size uint64) {
	p.meta.locked(func() {
		if v := p.meta.state.byName(name); v != nil && v.flags&flagImport == 0 {
			size = v.size
		}
	})
	return size
}

// Create makes an empty volume.
func (p *Pool) Create(name string, size uint64) error {
	p.admin.Lock()
	defer p.admin.Unlock()
	if _, err := p.add(name, size, 0); err != nil {
		return err
	}
	return p.commits.commit()
}

// Delete removes a volume and frees its extents.
func (p *Pool) Delete(name string) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	v, err := p.meta.findUnused("delete", name)
	if err != nil {
		return err
	}
	p.meta.record(nil, func(*pendingChanges) { p.meta.remove(v) })
	p.meta.pruneEpochs()
	p.admission.limitPartials()
	return p.commits.commit()
}

// Rename gives a volume another name, also while it is in use.
func (p *Pool) Rename(name, next string) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	v := p.meta.state.byName(name)
	if v == nil {
		return fmt.Errorf("rename volume %q: %w", name, ErrAbsent)
	}
	if err := p.meta.checkNameFree(next); err != nil {
		return fmt.Errorf("rename volume %q: %w", name, err)
	}
	p.meta.record(v, func(*pendingChanges) {
		p.meta.state.rename(v, next)
		p.meta.recordVolume(v)
	})
	return p.commits.commit()
}

// RenameWithSnapshots atomically renames an unused volume and its snapshots (NAME@...).
func (p *Pool) RenameWithSnapshots(name, next string) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	v, err := p.meta.findUnused("rename", name)
	if err != nil {
		return err
	}
	all := []*volume{v}
	for _, s := range p.meta.state.sorted() {
		if s.flags&flagSnapshot != 0 && strings.HasPrefix(s.name, name+"@") {
			all = append(all, s)
		}
	}
	for _, v := range all {
		if err := p.meta.checkNameFree(next + v.name[len(name):]); err != nil {
			return fmt.Errorf("rename volume %q: %w", v.name, err)
		}
	}
	p.meta.record(nil, func(*pendingChanges) {
		for _, v := range all {
			p.meta.state.rename(v, next+v.name[len(name):])
			p.meta.recordVolume(v)
		}
	})
	return p.commits.commit()
}

// Resize changes the size of a volume, also while it is in use. Data beyond a smaller size is lost.
func (p *Pool) Resize(name string, size uint64) error { return p.resize(name, size, false) }

// ResizeKeeping resizes a volume. If the volume shrinks, its old state can be restored from the trash, provided that
// the pool has room for a snapshot of it.
func (p *Pool) ResizeKeeping(name string, size uint64) error { return p.resize(name, size, true) }

func (p *Pool) resize(name string, size uint64, keep bool) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	v := p.meta.state.byName(name)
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
		p.meta.locked(func() { d = p.attach(v, false) })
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
	return p.commits.commit()
}

func (d *Disk) resize(size uint64) (err error) {
	d.change.Lock()
	defer d.change.Unlock()
	p, v := d.pool, d.volume
	before := v.extents(p.extent)
	if size >= v.size {
		// An earlier, larger size may have left data in the last extent.
		d.gate.Wait()
		d.note(block.WriteZeroes, v.size, min(size, uint64(before)*p.extent))
		clearRest := func() error { return d.clear(v.size, min(size, uint64(v.extents(p.extent))*p.extent)) }
		if p.elastic != nil {
			err = d.prepareGrowth(size)
		} else {
			err = p.allocator.run(clearRest)
		}
		if err != nil {
			return err
		}
	} else {
		d.size.Store(size)
	}
	var gone pendingFree
	shrinks := size < v.size
	p.meta.record(v, func(*pendingChanges) {
		if size > v.size {
			if err = p.meta.state.chargeFor(p.meta.state.growth(v, p.meta.state.tableLength(size), v.private)); err != nil {
				return
			}
		}
		p.meta.state.resize(v, size, &gone)
		p.meta.recordVolume(v)
		p.meta.hideBase(v, before)
		if shrinks && v.epoch.Load() != nil {
			p.meta.state.untrack(v)
			p.meta.state.track(v)
		}
	})
	if shrinks {
		d.gate.Wait() // for writes that know the old epoch
	}
	d.size.Store(v.size)
	d.deferFree(gone)
	return err
}

// add enters a new volume.
func (p *Pool) add(name string, size uint64, flags uint8) (v *volume, err error) {
	if err := p.writable(); err != nil {
		return nil, err
	}
	if err := p.meta.checkNameFree(name); err != nil {
		return nil, fmt.Errorf("create volume: %w", err)
	}
	if err := p.checkSize(size); err != nil {
		return nil, fmt.Errorf("create volume %q: %w", name, err)
	}
	if err := p.CheckRoom(1); err != nil {
		return nil, fmt.Errorf("create volume %q: %w", name, err)
	}
	if !p.admission.admits(1, p.markRuns(size)) {
		return nil, fragmented(fmt.Sprintf("create volume %q", name))
	}
	if err := p.prepareFormat(1); err != nil {
		return nil, fmt.Errorf("create volume %q: %w", name, err)
	}
	p.meta.record(nil, func(*pendingChanges) {
		id := p.meta.state.freeID()
		if err = p.meta.state.define(nil, id, size, flags, name); err == nil {
			v = p.meta.state.volumes[id]
			p.meta.recordVolume(v)
			if flags&flagImport != 0 {
				p.meta.hideBase(v, 0)
			}
		}
	})
	if err != nil {
		return nil, fmt.Errorf("create volume %q: %w", name, err)
	}
	return v, nil
}

// sizeError is a block.ErrRange without its text, which is about requests.
type sizeError string

func (e sizeError) Error() string { return string(e) }
func (sizeError) Unwrap() error   { return block.ErrRange }
