package pool

import (
	"bytes"
	"cmp"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// CopyOptions say how a volume is copied.
type CopyOptions struct {
	// Resting says that the volume may be in use, since its user writes nothing until the copy is
	// complete.
	Resting bool
	// Progress gets the bytes that were copied since the last call, and ends the copy by an
	// error.
	Progress func(n uint64) error
}

// Copy makes a volume with the content of another one. It takes no more space than that, and
// appears only when it is complete, as after Import.
func (p *Pool) Copy(from, to string, o CopyOptions) error {
	source, done, err := p.source(from, o.Resting)
	if err != nil {
		return err
	}
	defer done()
	return p.fillNew("copy", to, source.size.Load(), 0, func(d *Disk) error { return d.copy(source, o.Progress) })
}

// source opens a volume to copy it, or gives the disk as which it is in use.
func (p *Pool) source(name string, resting bool) (d *Disk, done func(), err error) {
	p.admin.Lock()
	defer p.admin.Unlock()
	if v := p.meta.state.byName(name); v != nil && v.disk != nil && v.flags&flagImport == 0 && resting {
		return v.disk, func() {}, nil
	}
	v, err := p.meta.findUnused("copy", name)
	if err != nil {
		return nil, nil, err
	}
	p.meta.locked(func() { d = p.attach(v, false) })
	return d, func() { _ = d.Close() }, nil // it never fails
}

// copy copies the extents that are mapped and not all zeroes.
func (d *Disk) copy(from *Disk, progress func(uint64) error) error {
	out := layer.NewStream(d)
	err := d.copyThrough(out, from, progress)
	return cmp.Or(out.Wait(), err)
}

func (d *Disk) copyThrough(out *layer.Stream, from *Disk, progress func(uint64) error) error {
	buf, blank := make([]byte, d.pool.extent), make([]byte, d.pool.extent)
	for at := uint64(0); at < d.size.Load(); at += d.pool.extent {
		start, length := from.NextData(at)
		if length == 0 {
			break
		}
		at = start / d.pool.extent * d.pool.extent
		p := buf[:min(d.pool.extent, d.size.Load()-at)]
		if err := block.ReadAt(from, p, at); err != nil {
			return fmt.Errorf("volume %q: %w", from.volume.name, err)
		}
		if !bytes.Equal(p, blank[:len(p)]) {
			if err := out.WriteAt(p, at); err != nil {
				return err
			}
		}
		if err := progress(d.pool.extent); err != nil {
			return err
		}
	}
	return nil
}

// OpenResting opens a volume for reading. The volume may be in use, but its user must not write until the returned disk
// is closed.
func (p *Pool) OpenResting(name string) (block.Disk, error) {
	d, done, err := p.source(name, true)
	if err != nil {
		return nil, err
	}
	return block.NewHandle(d, true, func() error {
		done()
		return nil
	}), nil
}

// Link makes a linked clone: a writable volume that shares all extents of another one until either is written
// there. Each can be deleted without the other. The source must not be written meanwhile.
func (p *Pool) Link(from, to string) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	if err := p.meta.checkNameFree(to); err != nil {
		return fmt.Errorf("clone volume %q: %w", from, err)
	}
	if err := p.CheckRoom(1); err != nil {
		return fmt.Errorf("clone volume %q: %w", from, err)
	}
	v, err := p.capture(from, false)
	if err != nil {
		return fmt.Errorf("clone volume %q: %w", from, err)
	}
	c := Capture{pool: p, volumes: []*volume{v}}
	defer c.Drop()
	if !p.admission.admitsRepeats(p.admission.countRepeats(nil, v), v.packedRuns(), v) {
		return fragmented(fmt.Sprintf("clone volume %q", from))
	}
	if err := p.prepareSharing(1); err != nil {
		return err
	}
	c.volumes = nil
	p.meta.record(nil, func(*pendingChanges) { p.meta.addCopy(v, to, 0) })
	return p.commits.commit()
}
