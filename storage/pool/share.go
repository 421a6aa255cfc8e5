package pool

import (
	"fmt"

	"ringo/storage/block"
)

// Pair is a volume and a snapshot of it. A snapshot is a volume that stays as it is. It
// shares its extents with the volume until that writes there.
type Pair struct{ Volume, Snapshot string }

// Snapshot makes snapshots of volumes, all or none. Volumes may be in use if nobody writes
// to them until it returns.
func (p *Pool) Snapshot(list ...Pair) error {
	p.admin.Lock()
	defer p.admin.Unlock()
	from := make([]*volume, len(list))
	runs := 0
	for i, x := range list {
		v := p.state.named(x.Volume)
		if v == nil || v.flags&flagImport != 0 {
			return fmt.Errorf("snapshot of volume %q: %w", x.Volume, ErrAbsent)
		}
		if err := p.vacant(x.Snapshot); err != nil {
			return fmt.Errorf("snapshot of volume %q: %w", x.Volume, err)
		}
		runs += v.packedRuns(p.extent)
		from[i] = v
	}
	if len(p.state.volumes)+len(list) > maxVolumes { // before the trash gives way in vain
		return fmt.Errorf("snapshot: there would be more than %d volumes", maxVolumes)
	}
	if !p.admitsSnapshots(len(list), runs) {
		return fragmented("snapshot")
	}
	if err := p.upgrade(); err != nil {
		return err
	}
	for _, v := range from {
		if v.disk != nil {
			v.disk.change.Lock()
			defer v.disk.change.Unlock()
		}
		v.share()
		if v.disk != nil {
			v.disk.gate.Wait()
		}
	}
	var err error
	p.note(func(news *records) {
		for i, x := range list {
			var s *volume
			if s, err = p.enter(x.Snapshot, from[i].size, flagSnapshot); err != nil {
				return
			}
			news.volume(s)
			p.give(news, s, from[i])
		}
	})
	if err != nil {
		for _, x := range list {
			if s := p.state.named(x.Snapshot); s != nil {
				p.note(func(*records) { p.limbo = append(p.limbo, p.remove(s)...) })
			}
		}
		err = fmt.Errorf("snapshot: %w", err)
	}
	if failed := p.commit(); err == nil {
		err = failed
	}
	return err
}

// Revert gives volumes that nobody uses the content and size of their snapshots, all or
// none. The snapshots stay.
func (p *Pool) Revert(list ...Pair) error {
	p.admin.Lock()
	defer p.admin.Unlock()
	to, from := make([]*volume, len(list)), make([]*volume, len(list))
	reverted := map[*volume]*volume{}
	for i, x := range list {
		var err error
		if to[i], err = p.idle("revert", x.Volume); err != nil {
			return err
		}
		if to[i].flags&flagSnapshot != 0 {
			return fmt.Errorf("revert volume %q: %w: it is a snapshot", x.Volume, block.ErrReadOnly)
		}
		if from[i] = p.state.named(x.Snapshot); from[i] == nil || from[i].flags&flagSnapshot == 0 {
			return fmt.Errorf("revert volume %q to %q: %w", x.Volume, x.Snapshot, ErrAbsent)
		}
		reverted[to[i]] = from[i]
	}
	if !p.admitsRepeats(p.countRepeats(reverted, nil), nil) {
		return fragmented("revert")
	}
	p.note(func(news *records) {
		for i, v := range to {
			news.unmapped(v.id, 0, v.extents(p.extent))
			p.limbo = append(p.limbo, v.unset(0, v.extents(p.extent))...)
			v.resize(from[i].size, p.extent)
			news.volume(v)
			from[i].share()
			p.give(news, v, from[i])
		}
	})
	return p.commit()
}

// give has a volume without extents share those of another one. The caller holds p.mu.
func (p *Pool) give(news *records, v, from *volume) {
	from.runs(p.extent, func(first, extent, count uint32) {
		news.mapped(recordShare, v.id, first, extent, count)
		for i := range count {
			p.state.others[extent+i]++
			v.set(first+i, extent+i, shared)
		}
	})
}

// sole tells whether one volume has an extent for itself.
func (p *Pool) sole(extent uint32) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state.others[extent] == 0
}

// owns tells whether an extent has a place that can be written, also because those with
// whom the volume shared it are gone.
func (d *Disk) owns(n uint32) bool {
	e := d.volume.slot(n)
	if e&shared != 0 && d.pool.sole(e&^shared-1) {
		d.volume.set(n, e&^shared-1, 0)
		return true
	}
	return e != 0 && e&shared == 0
}

// unshare gives the volume extents of its own in the place of those that it shares.
func (d *Disk) unshare(list ...uint32) error {
	for _, n := range list {
		e, ok := d.volume.find(n)
		if !ok || d.owns(n) {
			continue
		}
		to, err := d.pool.take()
		if err != nil {
			if d.owns(n) { // it shared the extent with the trash, which has given way
				continue
			}
			return err
		}
		if err := d.duplicate(e, to); err != nil {
			d.pool.untake([]uint32{to})
			return err
		}
		d.adopt(n, []uint32{to + 1})
	}
	return nil
}

// duplicate copies an extent.
func (d *Disk) duplicate(from, to uint32) error {
	size := d.pool.extent
	if d.buf == nil {
		d.buf = make([]byte, min(size, 1<<20))
	}
	for at := uint64(0); at < size; at += uint64(len(d.buf)) {
		if err := block.ReadAt(d.pool.below, d.buf, d.pool.at(from)+at); err != nil {
			return err
		}
		if err := block.WriteAt(d.pool.below, d.buf, d.pool.at(to)+at); err != nil {
			return err
		}
	}
	return nil
}
