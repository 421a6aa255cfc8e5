package pool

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

// unshare replaces shared extents by private copies (copy-on-write).
func (d *Disk) unshare(list ...uint32) error {
	for _, n := range list {
		e, ok := d.volume.find(n)
		if !ok || d.owns(n) {
			continue
		}
		to, err := d.pool.allocator.allocExtent()
		if err != nil {
			if d.owns(n) { // it shared the extent with the trash, which was evicted
				continue
			}
			return err
		}
		if err := d.pool.allocator.duplicate(e, to); err != nil {
			d.pool.meta.freeExtents([]uint32{to})
			return err
		}
		d.installExtents(n, []uint32{to + 1})
	}
	return nil
}
