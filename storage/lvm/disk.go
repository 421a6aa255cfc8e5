package lvm

import (
	"sort"

	"ringo/storage/block"
)

// Disk is the content of a volume.
type Disk struct {
	below block.Disk
	size  uint64
	parts []part // in order
}

// part is a range of the volume that lies in one piece.
type part struct{ from, at uint64 }

func (d *Disk) add(at, n uint64) {
	d.parts = append(d.parts, part{d.size, at})
	d.size += n
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info {
	i := d.below.Info()
	i.Size, i.ReadOnly = d.size, true
	return i
}

// Submit implements block.Disk.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	info := d.Info()
	for _, r := range batch {
		if err := info.Check(r); err != nil || r.Op != block.Read {
			r.Finish(err, false)
			continue
		}
		go func() { r.Finish(d.read(r), false) }()
	}
}

// read reads one part after the other.
func (d *Disk) read(r *block.Request) error {
	at := r.Offset
	for _, p := range r.Pieces {
		for len(p) > 0 {
			i := sort.Search(len(d.parts), func(i int) bool { return d.parts[i].from > at }) - 1
			end := d.size
			if i+1 < len(d.parts) {
				end = d.parts[i+1].from
			}
			n := min(uint64(len(p)), end-at)
			if err := d.readBelow(p[:n], d.parts[i].at+at-d.parts[i].from); err != nil {
				return err
			}
			p, at = p[n:], at+n
		}
	}
	return nil
}

// readBelow fills p, which need not be whole sectors: pieces end anywhere.
func (d *Disk) readBelow(p []byte, at uint64) error {
	if unit := uint64(max(d.below.Info().Sector, 1)); (at|uint64(len(p)))%unit == 0 {
		return block.ReadAt(d.below, p, at)
	}
	_, err := block.Reader(d.below).ReadAt(p, int64(at))
	return err
}

// Abort implements block.Disk. A read runs to its end.
func (d *Disk) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk. The size is fixed.
func (d *Disk) OnResize(func()) {}

// Close implements block.Disk. The disk below stays open.
func (d *Disk) Close() error { return nil }
