package pool

import (
	"context"
	"errors"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// Thick opens a volume of a pool of a fixed size with all its extents allocated, so that no write
// needs space or a change of the map. The volume is created, or grown to size; its content stays.
// Until Close it cannot be resized or captured, and discards free nothing.
func (p *Pool) Thick(ctx context.Context, name string, size uint64) (*Disk, error) {
	err := p.Create(name, size)
	created := err == nil
	if !created && !errors.Is(err, ErrExists) {
		return nil, err
	}
	d, err := p.Volume(name)
	if err != nil {
		return nil, err
	}
	if err = d.thicken(ctx, name, size); err == nil {
		return d, nil
	}
	_ = d.Close() // it never fails
	if created {
		err = errors.Join(err, p.Delete(name))
	}
	return nil, err
}

func (d *Disk) thicken(ctx context.Context, name string, size uint64) error {
	p := d.pool
	size = max(size, d.size.Load())
	extents := (size + p.extent - 1) / p.extent
	var missing uint64
	p.meta.locked(func() { missing = (extents - uint64(d.volume.used)) * p.extent })
	if _, free := p.Space(); missing > free {
		return fmt.Errorf("%w: the volume needs %d MiB more, and the pool has %d MiB free", block.ErrNoSpace, (missing+1<<20-1)>>20, free>>20)
	}
	if err := p.Resize(name, size); err != nil { // which refuses a snapshot
		return err
	}
	d.thick.Store(true)
	for n := range uint32(extents) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := d.allocate(n); err != nil {
			return err
		}
		p.commits.commitIfBacklogged()
	}
	return p.commits.commit()
}

// allocate gives the volume an extent of its own with the content that it reads there.
func (d *Disk) allocate(n uint32) error {
	d.change.Lock()
	defer d.change.Unlock()
	p := d.pool
	return p.allocator.run(func() error {
		if _, mapped := d.volume.find(n); mapped {
			return d.ownWhole(n)
		}
		e, err := p.allocator.allocExtent()
		if err != nil {
			return err
		}
		if err := layer.Clear(p.below, p.at(e), p.extent); err != nil {
			p.meta.freeExtents([]uint32{e})
			return err
		}
		d.installExtents(n, []uint32{e + 1})
		return nil
	})
}
