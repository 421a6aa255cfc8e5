package clusterpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/pool"
)

// Thick opens a fully allocated volume, and creates or grows it first if necessary. The volume has all its slabs and
// extents, so no write waits for the catalog or fails in a full pool.
func (p *Pool) Thick(ctx context.Context, name string, size uint64) (block.Disk, error) {
	err := p.Create(name, size)
	created := err == nil
	if !created && !errors.Is(err, pool.ErrExists) {
		return nil, err
	}
	d, err := p.openThick(ctx, name, size)
	if err != nil && created {
		err = errors.Join(err, p.Delete(name))
	}
	return d, err
}

func (p *Pool) openThick(ctx context.Context, name string, size uint64) (block.Disk, error) {
	v, err := p.findWritable(name)
	if err != nil {
		return nil, err
	}
	if _, free := p.Space(); size > v.Used+free {
		return nil, fmt.Errorf("%w: the volume needs %d MiB more, and the pool has %d MiB free", block.ErrNoSpace, (size-v.Used+1<<20-1)>>20, free>>20)
	}
	if err := p.ResizeKeeping(name, max(size, v.Size)); err != nil {
		return nil, err
	}
	d, err := p.Volume(name)
	if err != nil {
		return nil, err
	}
	if err := fillHoles(ctx, d); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return thickDisk{d}, nil
}

// fillHoles writes zeroes wherever a disk has no data.
func fillHoles(ctx context.Context, d block.Disk) error {
	zeroes, size := make([]byte, maxExtent), d.Info().Size
	for at := uint64(0); at < size; {
		data, length := d.NextData(at)
		if length == 0 {
			data = size
		}
		for ; at < data; at += min(data-at, maxExtent) {
			if err := cmp.Or(ctx.Err(), block.WriteAt(d, zeroes[:min(data-at, maxExtent)], at)); err != nil {
				return err
			}
		}
		at += length
	}
	return block.Sync(d)
}

// thickDisk hides the disk's support for discards and WriteZeroes, which would free its space.
type thickDisk struct{ block.Disk }

// Info implements block.Disk.
func (d thickDisk) Info() block.Info {
	info := d.Disk.Info()
	info.Discard, info.Zeroes = false, false
	return info
}
