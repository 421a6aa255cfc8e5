package imports

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"ringo/config/vmimport"
	"ringo/control/fault"
	"ringo/storage/block"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
	"ringo/storage/pool"
	"ringo/storage/sparse"
)

// volume is a volume that an import is filling. It implements diskimage.Target.
type volume struct {
	vmimport.Volume
	job          *job
	ctx          context.Context
	disk         block.Disk
	checkReserve func() error
}

// isDisk reports whether a volume is a disk rather than a CD.
func isDisk(v vmimport.Volume) bool { return v.Bus != "" }

// dataOf returns the number of data bytes in the given layers.
func dataOf(layers diskimage.Chain) (n uint64) {
	for _, l := range layers {
		n += l.Data
	}
	return n
}

// makeVolumes creates the plan's volumes, copies their image chains, and calls finish, which may write more data.
// A disk without a chain is left empty. The volumes are kept only if everything succeeds.
//
// A pool completes a volume when its callback returns. The calls are therefore nested, so that no volume is
// complete before finish has run.
func (j *job) makeVolumes(ctx context.Context, status string, finish func([]*volume) error) error {
	var total uint64
	for _, v := range j.plan.Volumes {
		if len(v.Chain) > 0 {
			total += v.Chain[0].Size + dataOf(v.Chain[1:])
		}
	}
	j.beginPass(total, "%s", status)
	var open []*volume
	var complete []string
	var cause error // the first error, before the enclosing calls wrap it
	var next func() error
	next = func() error {
		if len(open) == len(j.plan.Volumes) {
			if cause = finish(open); cause == nil {
				cause = checkDisks(open)
			}
			return cause
		}
		v := &volume{Volume: j.plan.Volumes[len(open)], job: j, ctx: ctx}
		open = append(open, v)
		err := v.create(next)
		if err == nil {
			complete = append(complete, v.Volume.Volume)
		} else if cause == nil {
			cause = v.explain(err)
		}
		return err
	}
	defer j.Editor.Events.Changed("volumes")
	if next() != nil {
		return errors.Join(cause, j.Editor.Discard(complete))
	}
	return nil
}

// explain adds the names of the volume and its source to err.
func (v *volume) explain(err error) error {
	err = fmt.Errorf("%s, from %.200q: %w", v.Volume.Volume, v.Name, err)
	if errors.Is(err, block.ErrNoSpace) {
		return fault.Describe("", err)
	}
	return err
}

// create creates and fills the volume. It calls then while the volume is still incomplete, and completes it only
// if then succeeds.
func (v *volume) create(then func() error) error {
	p, name, err := v.job.Node.Pools.Volume(v.Volume.Volume)
	if err != nil {
		return err
	}
	base := &progressReader{bytes.NewReader(v.Content), v}
	var from io.Reader = base
	var deltas diskimage.Chain
	if len(v.Chain) > 0 {
		r := v.Chain[0].Reader()
		base.r, deltas = r, v.Chain[1:]
		defer base.close()
		if isDisk(v.Volume) {
			if from, err = imagefile.CheckImageSector(v.Chain[0].Image, base, p.Sector()); err != nil {
				return err
			}
		}
	}
	size, sector := max(v.Capacity, uint64(len(v.Content))), uint64(p.Sector())
	return p.ImportAmended(name, (size+sector-1)/sector*sector, pool.Foreign{Reader: from}, func(d block.Disk, checkReserve func() error) error {
		base.close() // free the reader's buffers for the next volume
		v.disk, v.checkReserve = d, checkReserve
		if err := v.apply(deltas); err != nil {
			return err
		}
		return then()
	})
}

// checkDisks syncs the volumes, and fails if a disk's content was made for a different sector size.
func checkDisks(all []*volume) error {
	for _, v := range all {
		err := block.Sync(v.disk)
		info := v.disk.Info()
		if err == nil && isDisk(v.Volume) {
			err = imagefile.CheckSector(block.Reader(v.disk), info.Size, info.Sector)
		}
		if err != nil {
			return v.explain(err)
		}
	}
	return nil
}

func (v *volume) apply(layers diskimage.Chain) error {
	for _, l := range layers {
		if err := l.Apply(v); err != nil {
			return fmt.Errorf("%.200q: %w", l.Name, err)
		}
	}
	return nil
}

// Write implements diskimage.Target.
func (v *volume) Write(p []byte, at uint64) error {
	defer v.job.advance(uint64(len(p)))
	if len(bytes.TrimLeft(p, "\x00")) == 0 {
		return v.Zero(at, uint64(len(p)))
	}
	return v.write(p, at)
}

// write writes p at offset at. Partial sectors are read, modified and written
// back.
func (v *volume) write(p []byte, at uint64) error {
	if err := errors.Join(v.ctx.Err(), v.checkReserve()); err != nil {
		return err
	}
	sector := uint64(v.disk.Info().Sector)
	for len(p) > 0 {
		n, part, skip := uint64(len(p))/sector*sector, p, at%sector
		if n == 0 || skip != 0 {
			part = make([]byte, sector)
			if err := block.ReadAt(v.disk, part, at-skip); err != nil {
				return err
			}
			n = uint64(copy(part[skip:], p))
		}
		if err := block.WriteAt(v.disk, part[:max(n, sector)], at-skip); err != nil {
			return err
		}
		p, at = p[n:], at+n
	}
	return nil
}

// Zero implements diskimage.Target. It skips the volume's holes, which already read as zeros.
func (v *volume) Zero(at, length uint64) error {
	sector := uint64(v.disk.Info().Sector)
	for end := at + length; at < end; {
		start, n := v.disk.NextData(at / sector * sector)
		if n == 0 || start >= end {
			break
		}
		at = max(at, start)
		n = min(start+n, end, at+1<<30) - at
		err := v.ctx.Err()
		switch {
		case err != nil:
		case at%sector != 0 || n < sector:
			n = min(n, sector-at%sector)
			err = v.write(make([]byte, n), at)
		default:
			n -= n % sector
			err = block.Do(v.disk, &block.Request{Op: block.WriteZeroes, Offset: at, Length: n, Unmap: true})
		}
		if err != nil {
			return err
		}
		at += n
	}
	return v.ctx.Err()
}

// progressReader reports progress while a base image is read. It fails once the task is canceled.
type progressReader struct {
	r io.Reader
	v *volume
}

func (r *progressReader) close() {
	if image, ok := r.r.(*diskimage.Reader); ok {
		image.Close()
	}
	r.r = nil
}

func (r *progressReader) Read(p []byte) (int, error) {
	if err := r.v.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := r.r.Read(p)
	r.v.job.advance(uint64(n))
	return n, err
}

// SkipZeroes implements sparse.Skipper.
func (r *progressReader) SkipZeroes(unit uint64) uint64 {
	n := sparse.SkipZeroes(r.r, unit)
	r.v.job.advance(n)
	return n
}
