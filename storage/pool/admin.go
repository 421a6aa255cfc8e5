package pool

import (
	"fmt"

	"ringo/storage/block"
)

// Info is what a volume is.
type Info struct {
	Name  string
	Size  uint64
	Used  uint64 // bytes that it takes in the pool
	InUse bool
	// Snapshot: it stays as it is, and shares its extents with the volume that it is of.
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
		list = append(list, Info{v.name, v.size, uint64(v.used) * p.extent, v.disk != nil, v.flags&flagSnapshot != 0})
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

// Delete gives back all that a volume has.
func (p *Pool) Delete(name string) error {
	p.admin.Lock()
	defer p.admin.Unlock()
	v, err := p.idle("delete", name)
	if err != nil {
		return err
	}
	p.note(nil, func(*news) { p.remove(v) })
	return p.commit()
}

// Rename gives a volume another name, also while it is in use.
func (p *Pool) Rename(name, next string) error {
	p.admin.Lock()
	defer p.admin.Unlock()
	v := p.state.named(name)
	if v == nil {
		return fmt.Errorf("rename volume %q: %w", name, ErrAbsent)
	}
	if err := p.vacant(next); err != nil {
		return fmt.Errorf("rename volume %q: %w", name, err)
	}
	p.note(v, func(*news) {
		v.name = next
		p.describe(v)
	})
	return p.commit()
}

// Resize changes the size of a volume, also while it is in use. What lies
// behind a smaller size is lost.
func (p *Pool) Resize(name string, size uint64) error { return p.resize(name, size, false) }

// ResizeKeeping is Resize, but a volume that shrinks can be restored from the trash as it was,
// if the pool has room for a snapshot of it.
func (p *Pool) ResizeKeeping(name string, size uint64) error { return p.resize(name, size, true) }

func (p *Pool) resize(name string, size uint64, keep bool) error {
	p.admin.Lock()
	defer p.admin.Unlock()
	v := p.state.named(name)
	if v == nil {
		return fmt.Errorf("resize volume %q: %w", name, ErrAbsent)
	}
	if err := p.possible(size); err != nil {
		return fmt.Errorf("resize volume %q: %w", name, err)
	}
	if v.flags&flagImport != 0 {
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
		if err := p.keepWhole(d); err != nil {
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
	if size >= v.size {
		// A larger size may have left something in the last extent.
		d.gate.Wait()
		clearRest := func() error { return d.clear(v.size, min(size, uint64(v.extents(p.extent))*p.extent)) }
		if err := p.allocators.run(clearRest); err != nil {
			return err
		}
	} else {
		d.size.Store(size)
	}
	var gone limbo
	p.note(v, func(*news) {
		if size > v.size {
			if err = p.state.afford(p.state.growth(v, p.state.tableLength(size), v.private)); err != nil {
				return
			}
		}
		p.state.resize(v, size, &gone)
		p.describe(v)
	})
	d.size.Store(v.size)
	d.giveUp(gone)
	return err
}

// add enters a new volume.
func (p *Pool) add(name string, size uint64, flags uint8) (v *volume, err error) {
	if err := p.vacant(name); err != nil {
		return nil, fmt.Errorf("create volume: %w", err)
	}
	if err := p.possible(size); err != nil {
		return nil, fmt.Errorf("create volume %q: %w", name, err)
	}
	if !p.admits(1, 0) {
		return nil, fragmented(fmt.Sprintf("create volume %q", name))
	}
	p.note(nil, func(*news) {
		id := p.state.vacantID()
		if err = p.state.define(nil, id, size, flags, name); err == nil {
			v = p.state.volumes[id]
			p.describe(v)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("create volume %q: %w", name, err)
	}
	return v, nil
}

// remove deletes a volume. The caller holds p.mu or is alone.
func (p *Pool) remove(v *volume) {
	p.news.deleted(v.id)
	delete(p.state.volumes, v.id)
	p.state.forget(v, &p.limbo)
}

// idle finds a volume that nobody uses.
func (p *Pool) idle(what, name string) (*volume, error) {
	v := p.state.named(name)
	switch {
	case v == nil:
		return nil, fmt.Errorf("%s volume %q: %w", what, name, ErrAbsent)
	case v.disk != nil:
		return nil, fmt.Errorf("%s volume %q: %w", what, name, ErrInUse)
	}
	return v, nil
}

// vacant says why a name cannot be given.
func (p *Pool) vacant(name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state.named(name) != nil || p.state.inTrash(name) != nil {
		return fmt.Errorf("%q: %w", name, ErrExists)
	}
	return nil
}

// possible says why a volume cannot have a size.
func (p *Pool) possible(size uint64) error {
	sector := uint64(p.below.Info().Sector)
	if most := maxExtents * p.extent; size == 0 || size%sector != 0 || size > most {
		return fmt.Errorf("%d bytes: the size must be a multiple of %d, and at most %d: %w", size, sector, most, block.ErrRange)
	}
	return nil
}
