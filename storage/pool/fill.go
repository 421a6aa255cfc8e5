package pool

import (
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// slow carries out what changes the map or the journal.
func (d *Disk) slow(r *block.Request) {
	if d.late(r) {
		return
	}
	d.change.Lock()
	info := d.Info() // it may have shrunk
	err := info.Check(r)
	switch {
	case err != nil:
	case d.closed.Load():
		err = block.ErrGone
	case r.Op == block.Write:
		err = d.pool.allocators.run(func() error { return d.write(r) })
	case r.Op != block.Flush:
		err = d.pool.allocators.run(func() error { return d.erase(r) })
	}
	d.change.Unlock()
	if err == nil && (r.Op == block.Flush || r.FUA) {
		err = d.pool.commit()
	} else {
		d.pool.relieve()
	}
	r.Finish(err, false)
}

// late hands on what has got its place while it waited.
func (d *Disk) late(r *block.Request) bool {
	b := layer.Begin(&d.gate, 0)
	defer b.End()
	return d.send(b, r)
}

// write gives the volume the extents that it lacks. Nobody sees them before
// they hold what was written, and zeroes around it.
func (d *Disk) write(r *block.Request) error {
	if r.Length == 0 {
		return nil
	}
	size := d.pool.extent
	first, last := uint32(r.Offset/size), uint32((r.Offset+r.Length-1)/size)
	fresh := make([]uint32, last-first+1) // extents that are new, plus one
	var part []uint32                     // what is not written whole keeps the rest
	if r.Offset%size != 0 {
		part = append(part, first)
	}
	if (r.Offset+r.Length)%size != 0 {
		part = append(part, last)
	}
	err := d.unshare(part...)
	if err == nil {
		err = d.fetch(fresh, first)
	}
	if err == nil && fresh[0] != 0 {
		err = layer.Clear(d.pool.below, d.pool.at(fresh[0]-1), r.Offset%size)
	}
	if end := (r.Offset + r.Length) % size; err == nil && end != 0 && fresh[last-first] != 0 {
		err = layer.Clear(d.pool.below, d.pool.at(fresh[last-first]-1)+end, size-end)
	}
	if err == nil {
		err = layer.Now(&d.gate, r, func(j *layer.Job) { d.spread(j, r, fresh) })
	}
	if err != nil {
		d.pool.untake(used(fresh))
		return err
	}
	d.adopt(first, fresh)
	return nil
}

// adopt gives new extents their places in the map. Those that had them are free when no
// request uses them any more and the journal says so.
func (d *Disk) adopt(first uint32, fresh []uint32) {
	if len(used(fresh)) == 0 {
		return
	}
	var gone []uint32
	d.pool.note(func(news *records) { gone = d.enter(news, first, fresh) })
	if len(gone) > 0 {
		d.gate.Wait()
		d.pool.note(func(*records) { d.pool.limbo = append(d.pool.limbo, gone...) })
	}
}

// enter writes new extents into the map, and says so in runs. It returns what was there
// before.
func (d *Disk) enter(news *records, first uint32, fresh []uint32) (gone []uint32) {
	for i := 0; i < len(fresh); {
		n := 1
		for fresh[i] != 0 && i+n < len(fresh) && fresh[i+n] == fresh[i]+uint32(n) {
			n++
		}
		if fresh[i] != 0 {
			at, before := first+uint32(i), len(gone)
			for j := range uint32(n) {
				if last, had := d.volume.set(at+j, fresh[i]-1+j, 0); had {
					gone = append(gone, last)
				}
			}
			if len(gone) > before {
				news.unmapped(d.volume.id, at, uint32(n))
			}
			news.mapped(recordMap, d.volume.id, at, fresh[i]-1, uint32(n))
		}
		i += n
	}
	return gone
}

// fetch takes an extent for each that has no place yet, or one that cannot be written.
func (d *Disk) fetch(fresh []uint32, first uint32) error {
	for i := range fresh {
		if d.owns(first + uint32(i)) {
			continue
		}
		if e, err := d.pool.take(); err == nil {
			fresh[i] = e + 1
		} else if !d.owns(first + uint32(i)) { // it may have shared the extent with the trash
			return err
		}
	}
	return nil
}

func used(fresh []uint32) []uint32 {
	var list []uint32
	for _, e := range fresh {
		if e != 0 {
			list = append(list, e-1)
		}
	}
	return list
}

// spread sends the data to old and new extents.
func (d *Disk) spread(j *layer.Job, r *block.Request, fresh []uint32) {
	size := d.pool.extent
	for first := r.Offset / size; j.Done() < r.Length; {
		at := r.Offset + j.Done()
		e := fresh[at/size-first] - 1
		if e == ^uint32(0) {
			e, _ = d.volume.find(uint32(at / size))
		}
		j.To(d.pool.below, d.pool.at(e)+at%size, min(r.Length-j.Done(), size-at%size))
	}
}

// erase gives back the extents that a request covers, if it may, and clears
// what else it covers, if it must.
func (d *Disk) erase(r *block.Request) error {
	size, end := d.pool.extent, r.Offset+r.Length
	first, last := (r.Offset+size-1)/size, end/size
	if end == d.size.Load() {
		last = (end + size - 1) / size
	}
	whole := first < last && (r.Op == block.Discard || r.Unmap)
	if whole {
		d.giveBack(uint32(first), uint32(last-first), nil)
	}
	if r.Op == block.Discard || r.Length == 0 {
		return nil
	}
	if !whole {
		return d.clear(r.Offset, end)
	}
	if err := d.clear(r.Offset, first*size); err != nil {
		return err
	}
	return d.clear(min(last*size, end), end)
}

// clear writes zeroes to what has a place between two bytes.
func (d *Disk) clear(from, to uint64) (err error) {
	if from >= to {
		return nil
	}
	size := d.pool.extent
	first, last := from/size, (to-1)/size
	var common []uint32
	d.volume.each(uint32(first), uint32(last-first+1), func(n, _ uint32, slot *atomic.Uint32) {
		if slot.Load()&shared != 0 {
			common = append(common, n)
		}
	})
	if err := d.unshare(common...); err != nil {
		return err
	}
	d.volume.each(uint32(first), uint32(last-first+1), func(n, extent uint32, _ *atomic.Uint32) {
		begin := max(from, uint64(n)*size)
		length := min(to, uint64(n+1)*size) - begin
		if err == nil {
			err = layer.Clear(d.pool.below, d.pool.at(extent)+begin%size, length)
		}
	})
	return err
}

// giveBack takes a range from the map. The extents are free when no request
// uses them any more and the journal has what record writes; without record it
// is that they are gone, if there were any.
func (d *Disk) giveBack(first, count uint32, record func(*records)) {
	gone := d.volume.unset(first, count)
	if record == nil && len(gone) == 0 {
		return
	}
	d.gate.Wait()
	d.pool.note(func(news *records) {
		if record == nil {
			news.unmapped(d.volume.id, first, count)
		} else {
			record(news)
		}
		d.pool.limbo = append(d.pool.limbo, gone...)
	})
}
