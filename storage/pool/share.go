package pool

import (
	"fmt"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// owns reports whether an extent is mapped and can be written in place, which includes that all
// other references to it are gone.
func (d *Disk) owns(n uint32) (sole bool) {
	e, writable := d.volume.lookup(n)
	if e == 0 || isMark(e) || writable {
		return writable
	}
	d.pool.meta.locked(func() {
		l := d.pool.meta.state.own(d.volume, n/leafSize)
		if sole = !d.pool.meta.state.all.shared(e - 1); sole {
			l.slots[n%leafSize].Store(e)
		}
	})
	return sole
}

// unshare replaces a shared extent by a private, whole copy (copy-on-write).
func (d *Disk) unshare(n uint32) error {
	p := d.pool
	if _, ok := d.volume.find(n); !ok || d.owns(n) {
		return nil
	}
	to, err := p.allocator.allocExtent()
	if err != nil {
		if d.owns(n) { // it shared the extent with the trash, which was evicted
			return nil
		}
		return err
	}
	err = p.copyRange(p.merger.buffers, p.at(to), p.extent, func(buf []byte, done uint64) error {
		r := transfer(block.Read, buf, uint64(n)*p.extent+done)
		if err := layer.Now(&d.gate, r, func(j *layer.Job) { d.mapRead(j, r) }); err != nil {
			return fmt.Errorf("%w: %w", errOldContent, err)
		}
		return nil
	})
	if err != nil {
		p.meta.freeExtents([]uint32{to})
		return err
	}
	d.installExtents(n, []uint32{to + 1})
	return nil
}

// ownWhole makes a mapped extent one that can be written anywhere in place.
func (d *Disk) ownWhole(n uint32) error {
	if err := d.unshare(n); err != nil {
		return err
	}
	e, _ := d.volume.find(n)
	return d.pool.merger.complete(e)
}

// copyBuffers holds the buffers for copies between extents. Each is nil until it is needed. An elastic pool has none,
// and is charged for one while it copies.
type copyBuffers chan []byte

func newCopyBuffers() copyBuffers {
	buffers := make(copyBuffers, parallelCopies)
	for range parallelCopies {
		buffers <- nil
	}
	return buffers
}

// copyRange writes n bytes that read gives to an offset of the disk.
func (dv *device) copyRange(buffers copyBuffers, to, n uint64, read func(buf []byte, done uint64) error) error {
	var buf []byte
	if dv.elastic != nil {
		b := dv.takeBuffer(min(n, dv.copyBuffer()))
		defer dv.freeBuffer(b)
		buf = b.Bytes
	} else {
		if buf = <-buffers; buf == nil {
			buf = make([]byte, dv.copyBuffer())
		}
		defer func() { buffers <- buf }()
	}
	for done := uint64(0); done < n; done += uint64(len(buf)) {
		part := buf[:min(uint64(len(buf)), n-done)]
		if err := read(part, done); err != nil {
			return err
		}
		if err := block.WriteAt(dv.below, part, to+done); err != nil {
			return err
		}
	}
	return nil
}
