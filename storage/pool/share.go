package pool

import "ringo/storage/block"

// owns reports whether an extent is mapped and can be written in place, which includes that all
// other references to it are gone.
func (d *Disk) owns(n uint32) (sole bool) {
	e, writable := d.volume.lookup(n)
	if e == 0 || isMark(e) || writable {
		return writable
	}
	d.pool.locked(func() {
		l := d.pool.state.own(d.volume, n/leafSize)
		if sole = !d.pool.state.all.shared(e - 1); sole {
			l.slots[n%leafSize].Store(e)
		}
	})
	return sole
}

// unshare replaces shared extents by private copies (copy-on-write).
func (d *Disk) unshare(list ...uint32) error {
	for _, n := range list {
		e, ok := d.volume.find(n)
		if !ok || d.owns(n) {
			continue
		}
		to, err := d.pool.allocExtent()
		if err != nil {
			if d.owns(n) { // it shared the extent with the trash, which was evicted
				continue
			}
			return err
		}
		if err := d.pool.duplicate(e, to); err != nil {
			d.pool.freeExtents([]uint32{to})
			return err
		}
		d.installExtents(n, []uint32{to + 1})
	}
	return nil
}

// duplicate copies an extent.
func (p *Pool) duplicate(from, to uint32) error {
	buf := <-p.buffers
	if buf == nil {
		buf = make([]byte, p.copyBuffer())
	}
	defer func() { p.buffers <- buf }()
	for at := uint64(0); at < p.extent; at += uint64(len(buf)) {
		if err := block.ReadAt(p.below, buf, p.at(from)+at); err != nil {
			return err
		}
		if err := block.WriteAt(p.below, buf, p.at(to)+at); err != nil {
			return err
		}
	}
	return nil
}
