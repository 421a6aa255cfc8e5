package slab

import (
	"cmp"
	"slices"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/layer"
)

// A view presents a part of a leg as a disk.
type view struct {
	leg   *Leg
	start uint64
	// size and locate are methods of Layout. If they are nil, the view covers all bytes of the leg from start on.
	size   func(l *Layout, slabs uint32) uint64
	locate func(l *Layout, offset uint64) (at, length uint64)
}

// From returns the bytes of the leg from an offset on.
func (l *Leg) From(offset uint64) block.Disk { return &view{leg: l, start: offset} }

// Data returns the disk of the volume's private pool.
func (l *Leg) Data() block.Disk { return &view{l, DataOffset, (*Layout).Data, (*Layout).data} }

// Sums returns a disk that has the segments of the leg's checksums, one after the other.
func (l *Leg) Sums() block.Disk { return &view{l, DataOffset, (*Layout).sumsSize, (*Layout).sums} }

// LUNAt returns the LUN that holds the byte at an offset of Data, or 0 if the leg is too short.
func (l *Leg) LUNAt(offset uint64) catalog.ID {
	at, _ := l.layout.Load().data(offset)
	if t, position := l.table.Load(), uint32((DataOffset+at)/uint64(l.size)); position < t.length {
		return t.runAt(position).LUN
	}
	return 0
}

func (t *table) runAt(position uint32) *run {
	i, exact := slices.BinarySearchFunc(t.runs, position, func(r run, p uint32) int { return cmp.Compare(r.position, p) })
	if !exact {
		i--
	}
	return &t.runs[i]
}

// Info implements block.Disk.
func (v *view) Info() block.Info { return v.info(v.leg.table.Load(), v.leg.layout.Load()) }

func (v *view) info(t *table, layout *Layout) block.Info {
	l := v.leg
	size := max(uint64(t.length)*uint64(l.size), v.start) - v.start
	if v.size != nil {
		size = v.size(layout, t.length)
	}
	return block.Info{Size: size, Sector: l.sector, Physical: l.sector, Queues: 1, Cache: true, Discard: true}
}

// Submit implements block.Disk.
func (v *view) Submit(queue int, batch []*block.Request) {
	t, layout := v.leg.table.Load(), v.leg.layout.Load()
	info := v.info(t, layout)
	b := layer.Begin(&v.leg.gate, queue)
	for _, r := range batch {
		if err := info.Check(r); err != nil {
			r.Finish(err, false)
			continue
		}
		j := b.Job(r)
		v.place(t, layout, j, r)
		b.Add(j)
	}
	b.End()
}

func (v *view) place(t *table, layout *Layout, j *layer.Job, r *block.Request) {
	if r.Op == block.Flush {
		for _, d := range t.luns {
			j.To(d, 0, 0)
		}
		return
	}
	size := uint64(v.leg.size)
	for j.Done() < r.Length {
		at, n := r.Offset+j.Done(), r.Length
		if v.locate != nil {
			at, n = v.locate(layout, at)
		}
		at += v.start
		position := uint32(at / size)
		n = min(n, r.Length-j.Done(), size-at%size)
		if in := t.runAt(position); r.Op != block.Discard || in.disk.Info().Discard {
			j.To(in.disk, v.leg.size.Offset(in.First+position-in.position)+at%size, n)
		} else {
			j.Zeroes(n) // it only counts the bytes
		}
	}
}

// Abort implements block.Disk.
func (v *view) Abort(mine func(*block.Request) bool) {
	for _, d := range v.leg.table.Load().luns {
		v.leg.gate.Abort(d, mine)
	}
}

// NextData implements block.Disk. It knows no holes.
func (v *view) NextData(at uint64) (start, length uint64) { return block.AllData(v, at) }

// OnResize implements block.Disk. The leg's user changes the size itself, by SetRuns.
func (v *view) OnResize(func()) {}

// Close implements block.Disk. The LUNs stay open.
func (v *view) Close() error { return nil }
