package mirror

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// absenceReview is how often a comparison asks whether it may go on without a leg.
const absenceReview = 100 * time.Millisecond

// reading is what one leg has in a range of whole blocks.
type reading struct {
	leg    *Leg
	buffer *layer.Buffer
	data   []byte
	errs   []error // for each block
}

func (r *reading) block(i int) []byte { return r.data[i*judgedBlock:][:judgedBlock] }

// failure returns the first error other than a bad sector, or nil.
func (r *reading) failure() error {
	if i := slices.IndexFunc(r.errs, func(err error) bool { return err != nil && !errors.Is(err, block.ErrMedium) }); i >= 0 {
		return r.errs[i]
	}
	return nil
}

// readBlocks reads a range. After a medium error it reads each block by itself, to learn which ones are bad.
func readBlocks(l *Leg, d block.Disk, offset, length uint64) *reading {
	b := layer.NewBuffer(length)
	r, n := &reading{leg: l, buffer: b, data: b.Bytes}, int(length/judgedBlock)
	err := block.ReadAt(d, r.data, offset)
	r.errs = slices.Repeat([]error{err}, n)
	if n > 1 && errors.Is(err, block.ErrMedium) {
		r.errs = layer.Parallel(n, func(i int) error { return block.ReadAt(d, r.block(i), offset+uint64(i)*judgedBlock) })
	}
	return r
}

// readEach reads a range from each of the legs, and gives up on legs that become absent. The result is sorted by
// distance, the nearest leg first. The caller frees it.
func (m *Mirror) readEach(legs []*Leg, disk func(*Leg) block.Disk, offset, length uint64) (all []*reading) {
	if len(legs) == 1 && m.legs.Load().current <= 1 { // without this leg there would be no result, so it is never absent
		return []*reading{readBlocks(legs[0], disk(legs[0]), offset, length)}
	}
	absent := func(l *Leg) bool { return m.c.Absent != nil && m.c.Absent(l) }
	pending := slices.DeleteFunc(slices.Clone(legs), absent)
	done := make(chan *reading, len(pending))
	for _, l := range pending {
		go func() { done <- readBlocks(l, disk(l), offset, length) }()
	}
	review := time.NewTicker(absenceReview)
	defer review.Stop()
	for len(pending) > 0 {
		select {
		case r := <-done:
			all, pending = append(all, r), slices.DeleteFunc(pending, func(l *Leg) bool { return l == r.leg })
		case <-review.C:
			pending = slices.DeleteFunc(pending, absent)
		}
	}
	slices.SortFunc(all, func(a, b *reading) int {
		return cmp.Or(cmp.Compare(a.leg.Distance(), b.leg.Distance()), cmp.Compare(slices.Index(legs, a.leg), slices.Index(legs, b.leg)))
	})
	return all
}

func free(all []*reading) {
	for _, r := range all {
		r.buffer.Free()
	}
}
