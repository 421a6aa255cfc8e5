package pool

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"

	"ringo/storage/block"
	"ringo/storage/layer"
	"ringo/storage/sparse"
)

// Import makes a volume with the content of r, and zeroes up to size. With a size of 0 it is as
// large as the stream. The volume cannot be used before it is complete; a power cut before that
// discards it.
func (p *Pool) Import(name string, size uint64, r io.Reader) error {
	return p.fillNew("import", name, size, 0, func(d *Disk) error { return d.fill(r, size) })
}

// Amend changes the content of a volume that is being imported. For a Foreign stream, checkReserve fails with
// ErrReserve if another extent would come out of the pool's reserve.
type Amend func(d block.Disk, checkReserve func() error) error

// ImportAmended imports a volume and then calls amend on it. The volume counts as complete only once amend has
// succeeded.
func (p *Pool) ImportAmended(name string, size uint64, r io.Reader, amend Amend) error {
	return p.fillNew("import", name, size, 0, func(d *Disk) error {
		if err := d.fill(r, size); err != nil {
			return err
		}
		return amend(d, func() error { return p.checkReserve(r) })
	})
}

// ImportTrimmed imports a stream whose end may not belong to the volume. Once the stream is read, keep returns how many
// bytes belong to it, or an error that discards the volume.
func (p *Pool) ImportTrimmed(name string, size uint64, r io.Reader, keep func() (uint64, error)) error {
	return p.fillNew("import", name, size, 0, func(d *Disk) error {
		if err := d.fill(r, size); err != nil {
			return err
		}
		n, err := keep()
		if err != nil {
			return err
		}
		sector := uint64(d.info.Sector)
		whole := (n + sector - 1) / sector * sector
		if err := p.checkSize(whole); err != nil {
			return err
		}
		if err := d.clearTail(n, whole); err != nil || whole == d.size.Load() {
			return err
		}
		return d.resize(whole)
	})
}

// clearTail zeroes the bytes between from and the end of their sector.
func (d *Disk) clearTail(from, end uint64) error {
	if from == end {
		return nil
	}
	buf := make([]byte, d.info.Sector)
	at := end - uint64(len(buf))
	if err := block.ReadAt(d, buf, at); err != nil {
		return err
	}
	if tail := buf[from-at:]; len(bytes.Trim(tail, "\x00")) > 0 {
		clear(tail)
		return block.WriteAt(d, buf, at)
	}
	return nil
}

// Keep makes a read-only volume, like a snapshot, with the content that fill writes. It appears
// once fill has ended without an error.
func (p *Pool) Keep(name string, size uint64, fill func(block.Disk) error) error {
	p.admin.Lock()
	err := p.commits.upgrade()
	p.admin.Unlock()
	if err != nil {
		return err
	}
	return p.fillNew("keep", name, size, flagSnapshot, func(d *Disk) error { return fill(d) })
}

// Stage imports r into a temporary volume and calls use with it, so that the volume name can be made from it. size
// means the same as in Import. No other user can open the temporary volume, and it is gone when Stage returns or the
// power is cut.
func (p *Pool) Stage(name string, size uint64, r io.Reader, use func(block.Disk) error) error {
	if err := p.meta.checkNameFree(name); err != nil {
		return fmt.Errorf("create volume: %w", err)
	}
	suffix := ".upload-" + strings.ToLower(rand.Text()[:8])
	d, err := p.begin(strings.TrimSuffix(name[:min(len(name), maxName-len(suffix))], "@")+suffix, size)
	if err != nil {
		return err
	}
	if err = d.fill(r, size); err == nil {
		err = use(d)
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	d.close()
	p.meta.record(nil, func(*pendingChanges) { p.meta.remove(d.volume) })
	_ = p.commits.commit() // if it fails, the next one or Open frees the space
	return err
}

// fillNew makes a volume that appears, with these flags, once fill has ended without an error.
func (p *Pool) fillNew(what, name string, size uint64, flags uint8, fill func(*Disk) error) error {
	d, err := p.begin(name, size)
	if err != nil {
		return err
	}
	err = fill(d)
	p.admin.Lock()
	defer p.admin.Unlock()
	d.close()
	if err != nil {
		p.meta.record(nil, func(*pendingChanges) { p.meta.remove(d.volume) })
		return errors.Join(fmt.Errorf("%s volume %q: %w", what, name, err), p.commits.commit())
	}
	p.meta.record(d.volume, func(*pendingChanges) {
		d.volume.flags = flags
		p.meta.recordVolume(d.volume)
	})
	return p.commits.commit()
}

func (p *Pool) begin(name string, size uint64) (*Disk, error) {
	p.admin.Lock()
	defer p.admin.Unlock()
	v, err := p.add(name, max(size, uint64(p.below.Info().Sector)), flagImport)
	if err != nil {
		return nil, err
	}
	d, err := p.open(v)
	if err != nil {
		p.meta.record(nil, func(*pendingChanges) { p.meta.remove(v) })
	}
	return d, err
}

// fill writes a stream extent by extent, and leaves out the extents that are all zeroes. It does
// not read those that the stream can skip.
func (d *Disk) fill(r io.Reader, size uint64) error {
	out := layer.NewStream(d)
	err := d.fillThrough(out, r, size)
	return cmp.Or(out.Wait(), err)
}

func (d *Disk) fillThrough(out *layer.Stream, r io.Reader, size uint64) error {
	buf := make([]byte, d.pool.extent)
	blank := make([]byte, len(buf))
	sector := uint64(d.info.Sector)
	for at := uint64(0); ; at += uint64(len(buf)) {
		at += sparse.SkipZeroes(r, d.pool.extent)
		n, err := readFull(r, buf)
		if err != nil && err != io.EOF {
			return err
		}
		end := err != nil
		clear(buf[n:])
		whole := (uint64(n) + sector - 1) / sector * sector
		switch {
		case size != 0 && at+whole > size:
			return fmt.Errorf("the stream is longer than %d bytes", size)
		case size == 0 && at+whole > d.size.Load():
			if err := d.grow(at + whole); err != nil {
				return err
			}
		}
		if !bytes.Equal(buf[:whole], blank[:whole]) {
			if err := d.pool.checkReserveBehind(out, r); err != nil {
				return err
			}
			if err := out.WriteAt(buf[:whole], at); err != nil {
				return err
			}
		}
		if end {
			return nil
		}
	}
}

// grow follows a stream of unknown length.
func (d *Disk) grow(size uint64) error {
	if err := d.pool.checkSize(size); err != nil {
		return err
	}
	defer d.pool.commits.commitIfBacklogged() // no write does it within a hole
	return d.resize(size)
}

// readFull is io.ReadFull, but it gives the reader's own error: only io.EOF itself is the end of
// the stream, and io.ErrUnexpectedEOF says that it has broken off.
func readFull(r io.Reader, buf []byte) (n int, err error) {
	for n < len(buf) && err == nil {
		var more int
		more, err = r.Read(buf[n:])
		n += more
	}
	return n, err
}
