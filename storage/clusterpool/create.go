package clusterpool

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"ringo/internal/limits"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/layer"
	"ringo/storage/pool"
)

// make creates a volume, whose private pool fill gives its content. It is listed only afterwards, and
// is deleted if that fails or the node is lost meanwhile.
func (p *Pool) make(d catalog.Description, fill func(*owned) error, avoid ...string) error {
	m, id := p.manager, newID()
	m.creating.Store(id, true)
	defer m.creating.Delete(id)
	if err := p.reserve(id, d, avoid...); err != nil {
		return err
	}
	defer func() {
		if v := m.State().Volumes[id]; v != nil && v.Deleting {
			_ = m.repair(id, nil) // else the housekeeping frees it
		}
	}()
	o, err := m.hold(id, task, Definition{})
	if err != nil {
		return err
	}
	defer o.release()
	return o.rename(fill(o))
}

// reserve enters an incomplete volume into the catalog, outside some domains.
func (p *Pool) reserve(id catalog.ID, d catalog.Description, avoid ...string) error {
	m, record := p.manager, p.record()
	if d.Size%uint64(p.Sector()) != 0 {
		return fmt.Errorf("%w: size: want a multiple of %d bytes, not %d", catalog.ErrInvalid, p.Sector(), d.Size)
	}
	if most := pool.MaxSize(maxExtent); d.Size > most {
		return fmt.Errorf("%w: size: want at most %s, not %s", catalog.ErrInvalid, limits.FormatBytes(most), limits.FormatBytes(d.Size))
	}
	capacity, _ := p.Space()
	d.Extent = cmp.Or(d.Extent, min(pool.DefaultExtent(cmp.Or(d.Size, capacity)), maxExtent))
	d.Copies, d.Checksums = cmp.Or(d.Copies, record.Copies), m.newChecksums(&record)
	if err := p.makeRoomInCatalog(); err != nil {
		return err
	}
	p.awaitRoutes()
	for {
		c := &catalog.Create{ID: id, Pool: p.name, Description: d, Avoid: append(m.unreachableDomains(m.State(), p.name), avoid...)}
		var err error
		if c.Key, err = m.newVolumeKey(p.name, c.ID); err != nil {
			return err
		}
		err = m.propose(m.life, &catalog.Change{Create: c})
		switch {
		case !errors.Is(err, catalog.ErrNoSpace):
		case m.evictTrash(p.name, func(domain string) bool { return !slices.Contains(c.Avoid, domain) }):
			continue
		case slices.ContainsFunc(m.State().Domains(p.name), func(d catalog.Domain) bool { return d.Free > 0 && slices.Contains(c.Avoid, d.Name) }):
			err = fmt.Errorf("volume %s/%s: %w: there is no route to a LUN that has room", p.name, d.Name, ErrUnavailable)
		}
		return translate(err)
	}
}

// creationFailed reports whether a volume that this node owns will never be completed. That happens when the cluster
// commits its creation after make has given up.
func (m *Manager) creationFailed(v *catalog.Volume) bool {
	_, active := m.creating.Load(v.ID)
	return v.Incomplete && !v.Deleting && !active
}

// makeRoomInCatalog evicts volumes from the trash until the catalog has room for another volume or snapshot.
func (p *Pool) makeRoomInCatalog() error {
	for m := p.manager; m.env.CheckRoom != nil; {
		if err := m.env.CheckRoom(); err == nil || !m.evictTrash(p.name, func(string) bool { return true }) {
			return err
		}
	}
	return nil
}

// maxExtent is the largest extent of a cluster volume, which makes its largest size 64 TiB.
const maxExtent = 1 << 20

// complete gives a new volume its content, and lists it.
func complete(seal bool, fill func(*pool.Pool) error) func(*owned) error {
	return func(o *owned) error {
		if err := fill(o.content.pool); err != nil {
			return err
		}
		// The update is never empty, so it is sent even if the content is as the volume was created.
		return o.change(catalog.Update{Seal: seal, Labelled: 1}, func(*pool.Pool) error { return o.legs.stamper.complete() })
	}
}

// importing makes fill leave the reserve for running VMs, if its source is pool.Foreign.
func importing(r io.Reader, fill func(*owned) error) func(*owned) error {
	_, foreign := r.(pool.Foreign)
	return func(o *owned) error {
		o.space.importing.Store(foreign)
		defer o.space.importing.Store(false)
		return fill(o)
	}
}

// Create makes an empty volume with the pool's number of copies.
func (p *Pool) Create(name string, size uint64) error { return p.CreateWith(name, size, 0) }

// CreateWith makes an empty volume with a number of copies; 0 takes the pool's.
func (p *Pool) CreateWith(name string, size uint64, copies int) error {
	if err := checkPlainName(name); err != nil {
		return err
	}
	if size == 0 {
		return fmt.Errorf("%w: size: want at least %d bytes", catalog.ErrInvalid, p.Sector())
	}
	d := catalog.Description{Name: name, Size: size, Copies: copies}
	return p.make(d, complete(false, func(inner *pool.Pool) error { return inner.Create(mainName, size) }))
}

// Import is pool.Pool.Import.
func (p *Pool) Import(name string, size uint64, r io.Reader) error {
	if err := checkPlainName(name); err != nil {
		return err
	}
	return p.make(catalog.Description{Name: name, Size: size}, importing(r, complete(false, func(inner *pool.Pool) error {
		return inner.Import(mainName, size, r)
	})))
}

// ImportAmended creates a volume from a stream, and lets amend change it before it is complete. See
// pool.Pool.ImportAmended.
func (p *Pool) ImportAmended(name string, size uint64, r io.Reader, amend pool.Amend) error {
	if err := checkPlainName(name); err != nil {
		return err
	}
	return p.make(catalog.Description{Name: name, Size: size}, importing(r, complete(false, func(inner *pool.Pool) error {
		return inner.ImportAmended(mainName, size, r, amend)
	})))
}

// ImportTrimmed is pool.Pool.ImportTrimmed.
func (p *Pool) ImportTrimmed(name string, size uint64, r io.Reader, keep func() (uint64, error)) error {
	if err := checkPlainName(name); err != nil {
		return err
	}
	return p.make(catalog.Description{Name: name, Size: size}, importing(r, complete(false, func(inner *pool.Pool) error {
		return inner.ImportTrimmed(mainName, size, r, keep)
	})))
}

// Keep is pool.Pool.Keep.
func (p *Pool) Keep(name string, size uint64, fill func(block.Disk) error) error {
	return p.KeepWith(name, size, 0, fill)
}

// CopiesFor returns the copies of a volume that should be as safe as one with so many: at least the pool's
// number, and at most what the pool can have.
func (p *Pool) CopiesFor(copies int) int {
	return max(p.record().Copies, min(copies, p.manager.State().MostCopies(p.name)))
}

// KeepWith works like Keep, but sets the number of copies. 0 means the pool's default.
func (p *Pool) KeepWith(name string, size uint64, copies int, fill func(block.Disk) error) error {
	if err := pool.CheckName(name); err != nil {
		return err
	}
	d := catalog.Description{Name: name, Size: size, Copies: copies}
	return p.make(d, complete(true, func(inner *pool.Pool) error { return inner.Keep(mainName, size, fill) }))
}

// Stage is pool.Pool.Stage. The temporary volume has one copy.
func (p *Pool) Stage(name string, size uint64, r io.Reader, use func(block.Disk) error) error {
	d := catalog.Description{Name: fmt.Sprintf("%s.upload-%x", name, uint32(newID())), Size: size, Copies: 1}
	return p.make(d, importing(r, func(o *owned) error { return o.content.pool.Stage(mainName, size, r, use) }))
}

// Copy makes a volume with the content of another, or of a snapshot. Of a template it makes a linked
// clone, which takes no time and no space.
func (p *Pool) Copy(from, to string, o pool.CopyOptions) error {
	v, snapshot, err := p.Find(from)
	if err != nil {
		return err
	}
	if !v.Sealed || snapshot != "" || v.Base != 0 {
		return p.CopyWhole(from, to, o)
	}
	if err := checkPlainName(to); err != nil {
		return err
	}
	d := catalog.Description{Name: to, Size: v.Size, Extent: v.Extent, Base: v.ID}
	return p.make(d, complete(false, func(inner *pool.Pool) error { return inner.Create(mainName, v.Size) }))
}

// CopyWhole copies all data of a volume or snapshot. Unlike Copy, it never makes a linked clone.
func (p *Pool) CopyWhole(from, to string, o pool.CopyOptions) error {
	v, snapshot, err := p.Find(from)
	if err != nil {
		return err
	}
	how := reading
	if o.Resting {
		how = resting
	}
	source, err := p.open(v, snapshot, how, true)
	if err != nil {
		return err
	}
	defer source.Close()
	return p.copyDisk(source, to, v.Copies, o.Progress, source.Close)
}

// copyDisk makes a volume of a disk. valid is asked before it is listed.
func (p *Pool) copyDisk(source block.Disk, to string, copies int, progress func(uint64) error, valid func() error) error {
	if err := checkPlainName(to); err != nil {
		return err
	}
	size, copies := source.Info().Size, min(copies, p.manager.State().MostCopies(p.name))
	return p.make(catalog.Description{Name: to, Size: size, Copies: copies}, complete(false, func(inner *pool.Pool) error {
		if err := inner.Create(mainName, size); err != nil {
			return err
		}
		d, err := inner.Volume(mainName)
		if err != nil {
			return err
		}
		defer d.Close()
		out := layer.NewStream(d)
		err = eachData(source, func(offset uint64, data []byte) error {
			if slices.ContainsFunc(data, func(b byte) bool { return b != 0 }) {
				if err := out.WriteAt(data, offset); err != nil {
					return err
				}
			}
			if progress == nil {
				return nil
			}
			return progress(uint64(len(data)))
		})
		if err := cmp.Or(out.Wait(), err); err != nil {
			return err
		}
		return errors.Join(block.Sync(d), valid())
	}))
}

// eachData reads all of a disk but its holes.
func eachData(d block.Disk, f func(offset uint64, data []byte) error) error {
	buffer := layer.NewBuffer(1 << 20)
	defer buffer.Free()
	for at, n := d.NextData(0); n > 0; at, n = d.NextData(at) {
		data := buffer.Bytes[:min(n, uint64(len(buffer.Bytes)))]
		if err := block.ReadAt(d, data, at); err != nil {
			return err
		}
		if err := f(at, data); err != nil {
			return err
		}
		at += uint64(len(data))
	}
	return nil
}
