package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// judgedBlock is the size and the alignment of what a Judge ranks.
const judgedBlock = 4096

// absenceReview is how often a comparison asks whether it may go on without a leg.
const absenceReview = 100 * time.Millisecond

// Judge knows the metadata of the mirror's user, which has checksums.
type Judge interface {
	// Next returns the first range of metadata that ends after an offset.
	Next(offset uint64) (start, end uint64)
	// Rank is higher for the better of two copies of a block.
	Rank(offset uint64, block []byte) uint64
}

// ErrDamaged says that a leg has worse metadata than another.
var ErrDamaged = errors.New("its metadata is damaged")

// reading is what one leg has in a range of metadata.
type reading struct {
	leg  *Leg
	data []byte
	errs []error // for each block
}

func (r *reading) block(i int) []byte { return r.data[i*judgedBlock:][:judgedBlock] }

// readBlocks reads a range, and after a medium error each of its blocks.
func readBlocks(l *Leg, offset, length uint64) *reading {
	r, n := &reading{leg: l, data: make([]byte, length)}, int(length/judgedBlock)
	err := block.ReadAt(l.Data, r.data, offset)
	if r.errs = slices.Repeat([]error{err}, n); n > 1 && errors.Is(err, block.ErrMedium) {
		r.errs = layer.Parallel(n, func(i int) error { return block.ReadAt(l.Data, r.block(i), offset+uint64(i)*judgedBlock) })
	}
	return r
}

// readAll reads a range from all current legs that are not absent. The nearest is first in the result.
func (m *Mirror) readAll(offset, length uint64) (all []*reading) {
	legs := m.legs.Load()
	pending := slices.DeleteFunc(slices.Clone(legs.all[:legs.current]), m.c.Absent)
	done := make(chan *reading, len(pending))
	for _, l := range pending {
		go func() { done <- readBlocks(l, offset, length) }()
	}
	review := time.NewTicker(absenceReview)
	defer review.Stop()
	for len(pending) > 0 {
		select {
		case r := <-done:
			all, pending = append(all, r), slices.DeleteFunc(pending, func(l *Leg) bool { return l == r.leg })
		case <-review.C:
			pending = slices.DeleteFunc(pending, m.c.Absent)
		}
	}
	slices.SortStableFunc(all, func(a, b *reading) int { return cmp.Compare(a.leg.Distance(), b.leg.Distance()) })
	return all
}

// comparison is the result of compare.
type comparison struct {
	best     []byte
	damaged  map[*Leg]int // counts the blocks that are worse or unreadable
	from, to uint64       // the range that has them
}

// compare takes the best copy of each block of a range. It returns nil if no leg gives one of them.
func (m *Mirror) compare(offset, length uint64) *comparison {
	all := m.readAll(offset, length)
	c := &comparison{best: make([]byte, 0, length), damaged: map[*Leg]int{}, from: offset + length}
	ranks := make([]uint64, len(all))
	for i, at := 0, offset; at < offset+length; i, at = i+1, at+judgedBlock {
		best := -1
		for k, r := range all {
			if r.errs[i] != nil {
				continue
			}
			if ranks[k] = m.c.Judge.Rank(at, r.block(i)); best < 0 || ranks[k] > ranks[best] {
				best = k
			}
		}
		if best < 0 {
			return nil
		}
		c.best = append(c.best, all[best].block(i)...)
		for k, r := range all {
			if errors.Is(r.errs[i], block.ErrMedium) || r.errs[i] == nil && ranks[k] < ranks[best] {
				c.damaged[r.leg]++
				c.from, c.to = min(c.from, at), at+judgedBlock
			}
		}
	}
	return c
}

// comparable reports whether a range is whole blocks of metadata that several legs have.
func (m *Mirror) comparable(offset, length uint64) bool {
	if m.c.Judge == nil || m.legs.Load().current < 2 {
		return false
	}
	start, end := m.c.Judge.Next(offset)
	return start <= offset && offset+length <= end && (offset|length)%judgedBlock == 0 && m.bad.within(offset, length) == nil
}

// readMetadata serves a read of a comparable range, and repairs the legs that are damaged there.
func (j *job) readMetadata() error {
	m := j.mirror
	if err := m.equalizeFor(j.offset, j.length); err != nil {
		return err
	}
	m.buffers.take(j.length)
	c := m.compare(j.offset, j.length)
	if m.buffers.give(j.length); c == nil {
		return j.readSlowly(nil, nil) // it waits, or finds the error
	}
	for _, piece := range j.read.Pieces {
		c.best = c.best[copy(piece, c.best):]
	}
	repair := false
	for _, l := range m.legs.Load().all {
		if n := c.damaged[l]; n > 0 {
			repair = m.c.Repair(l, fmt.Errorf("%w in %d bytes", ErrDamaged, n*judgedBlock)) || repair
		}
	}
	if repair {
		_ = m.copyRange(c.from, c.to-c.from, nil, func(r block.Request, _ *Leg) error { return m.restore(r, nil) }) // the next read tries again
	}
	return nil
}

// improve replaces the metadata in a locked range, as one leg has given it, by better copies of other legs. It
// reports whether there were any.
func (m *Mirror) improve(buffer []byte, offset uint64) (changed bool) {
	limit := (offset + uint64(len(buffer))) / judgedBlock * judgedBlock
	for at := (offset + judgedBlock - 1) / judgedBlock * judgedBlock; m.c.Judge != nil && at < limit; {
		start, end := m.c.Judge.Next(at)
		if start, at = max(start, at), min(end, limit); start >= at || !m.comparable(start, at-start) {
			continue
		}
		c := m.compare(start, at-start)
		for n := start; c != nil && n < at; n += judgedBlock {
			have, best := buffer[n-offset:][:judgedBlock], c.best[n-start:][:judgedBlock]
			if m.c.Judge.Rank(n, best) > m.c.Judge.Rank(n, have) {
				copy(have, best)
				changed = true
			}
		}
	}
	return changed
}
