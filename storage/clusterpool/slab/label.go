package slab

import (
	"cmp"
	"encoding/binary"
	"errors"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/layer"
)

const labelMagic = "RINGOSLB"

// Label says which leg has a slab. It is stable before the slab is used. Freeing a slab leaves its
// label, except for the first of a leg, without which the others mean nothing.
type Label struct {
	Volume        catalog.ID
	Leg, Position uint32
	// Era and Clock say when it was written. Of two labels for one position the later counts.
	Era   uint32
	Clock uint64
}

func (l Label) compare(o Label) int {
	return cmp.Or(cmp.Compare(l.Era, o.Era), cmp.Compare(l.Clock, o.Clock))
}

// encode fills a block. The LUN's ID and the slab's number void what an earlier pool has left.
func (l Label) encode(b []byte, lun catalog.ID, slab uint32) {
	copy(b, labelMagic)
	binary.LittleEndian.PutUint32(b[12:], slab)
	binary.LittleEndian.PutUint64(b[16:], uint64(lun))
	binary.LittleEndian.PutUint64(b[24:], uint64(l.Volume))
	binary.LittleEndian.PutUint32(b[32:], l.Leg)
	binary.LittleEndian.PutUint32(b[36:], l.Position)
	binary.LittleEndian.PutUint64(b[40:], l.Clock)
	binary.LittleEndian.PutUint32(b[48:], l.Era)
	binary.LittleEndian.PutUint32(b[8:], sum(b))
}

func decodeLabel(b []byte, lun catalog.ID, slab uint32) (Label, bool) {
	le := binary.LittleEndian
	ok := string(b[:8]) == labelMagic && le.Uint32(b[12:]) == slab && le.Uint64(b[16:]) == uint64(lun) && le.Uint32(b[8:]) == sum(b)
	return Label{Volume: catalog.ID(le.Uint64(b[24:])), Leg: le.Uint32(b[32:]), Position: le.Uint32(b[36:]), Clock: le.Uint64(b[40:]), Era: le.Uint32(b[48:])}, ok
}

// labelBatch is the most labels in one request.
const labelBatch = 64

// writeLabels labels consecutive slabs with consecutive positions. A label without a volume is blank.
func (s Size) writeLabels(d block.Disk, r catalog.Run, l Label) error {
	for slab, end := r.First, r.First+r.Count; slab < end; {
		n := min(end-slab, labelBatch-slab%labelBatch)
		b := make([]byte, n*unit)
		for i := range n {
			l.encode(b[i*unit:][:unit], r.LUN, slab+i)
			l.Position++
		}
		if err := errors.Join(layer.Parallel(2, func(side int) error { return writeStable(d, b, s.labelOffset(slab, side)) })...); err != nil {
			return err
		}
		slab += n
	}
	return nil
}

// ReadLabels calls f for each of the first count slabs of a LUN that has a label. One unreadable
// copy does no harm.
func (s Size) ReadLabels(d block.Disk, lun catalog.ID, count uint32, f func(slab uint32, l Label)) error {
	return s.readLabels(d, catalog.Run{LUN: lun, Count: count}, f)
}

// readLabels calls f with the label of each slab in a run.
func (s Size) readLabels(d block.Disk, r catalog.Run, f func(slab uint32, l Label)) error {
	lun, count, end := r.LUN, r.Count, r.First+r.Count
	sides := [2][]byte{make([]byte, min(count, labelBatch)*unit), make([]byte, min(count, labelBatch)*unit)}
	for first, n := r.First, uint32(0); first < end; first += n {
		n = min(end-first, labelBatch-first%labelBatch)
		errs := layer.Parallel(2, func(side int) error { return block.ReadAt(d, sides[side][:n*unit], s.labelOffset(first, side)) })
		if errs[0] != nil && errs[1] != nil {
			return errs[0]
		}
		for i := range n {
			var newest Label
			for side, b := range sides {
				if l, ok := decodeLabel(b[i*unit:][:unit], lun, first+i); ok && errs[side] == nil && l.compare(newest) >= 0 {
					newest = l
				}
			}
			if newest.Volume != 0 {
				f(first+i, newest)
			}
		}
	}
	return nil
}
