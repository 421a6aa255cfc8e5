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
		list = append(list, Info{v.name, v.size, uint64(v.used.Load()) * p.extent, v.disk != nil, v.flags&flagSnapshot != 0})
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
	p.note(func(*records) { p.limbo = append(p.limbo, p.remove(v)...) })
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
	p.note(func(news *records) {
		v.name = next
		news.volume(v)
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
		d = p.open(v)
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

func (d *Disk) resize(size uint64) error {
	d.change.Lock()
	defer d.change.Unlock()
	v, extent := d.volume, d.pool.extent
	record := func(news *records) {
		v.resize(size, extent)
		news.volume(v)
	}
	before, after := v.extents(extent), uint32((size+extent-1)/extent)
	if size >= v.size {
		// A larger size may have left something in the last extent.
		d.gate.Wait()
		clearRest := func() error { return d.clear(v.size, min(size, uint64(before)*extent)) }
		if err := d.pool.allocators.run(clearRest); err != nil {
			return err
		}
		d.pool.note(record)
		d.size.Store(size)
		return nil
	}
	d.size.Store(size)
	d.giveBack(after, before-after, record)
	return nil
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
	p.note(func(news *records) {
		if v, err = p.enter(name, size, flags); err == nil {
			news.volume(v)
		}
	})
	return v, err
}

// enter gives a new volume the first number that is free. The caller holds p.mu.
func (p *Pool) enter(name string, size uint64, flags uint8) (*volume, error) {
	trashed := map[uint32]bool{}
	for _, v := range p.state.trash {
		trashed[v.id] = true
	}
	id := uint32(1)
	for p.state.volumes[id] != nil || trashed[id] {
		id++
	}
	err := p.state.define(nil, id, size, flags, name)
	return p.state.volumes[id], err
}

// remove forgets a volume and gives what it had. The caller holds p.mu or is
// alone.
func (p *Pool) remove(v *volume) []uint32 {
	p.news.deleted(v.id)
	delete(p.state.volumes, v.id)
	return v.unset(0, v.extents(p.extent))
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
	if most := (maxExtents - 1) * p.extent; size == 0 || size%sector != 0 || size > most {
		return fmt.Errorf("%d bytes: the size must be a multiple of %d, and at most %d: %w", size, sector, most, block.ErrRange)
	}
	return nil
}
