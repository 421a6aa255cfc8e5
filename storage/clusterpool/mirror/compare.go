package mirror

import (
	"errors"
	"fmt"

	"ringo/storage/block"
)

// judgedBlock is the size and the alignment of the blocks that a Judge ranks.
const judgedBlock = 4096

// A Judge knows where the mirror's user keeps its metadata. That metadata has checksums of its own, so the Judge can
// tell a sound copy from a damaged one.
type Judge interface {
	// Next returns the first range of metadata that ends after an offset.
	Next(offset uint64) (start, end uint64)
	// Rank rates one copy of a block. The better copy gets the higher rank.
	Rank(offset uint64, block []byte) uint64
}

// ErrDamaged says that a leg has worse metadata than another.
var ErrDamaged = errors.New("its metadata is damaged")

// comparison is the result of compare.
type comparison struct {
	best     []byte
	damaged  map[*Leg]DamageError // for each leg, its blocks that rank lower or are unreadable
	from, to uint64               // the range that covers all damaged blocks
}

// compare reads a range of metadata from the current legs, and takes the best copy of each block. It returns nil if
// some block cannot be read from any leg.
func (m *Mirror) compare(offset, length uint64) *comparison {
	all := m.readEach(m.quickLegs(), dataOf, offset, length)
	defer free(all)
	c := &comparison{best: make([]byte, 0, length), damaged: map[*Leg]DamageError{}, from: offset + length}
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
			d := c.damaged[r.leg]
			switch {
			case errors.Is(r.errs[i], block.ErrMedium):
				d.Unreadable++
			case r.errs[i] == nil && ranks[k] < ranks[best]:
				d.Wrong++
			default:
				continue
			}
			c.damaged[r.leg], c.from, c.to = d, min(c.from, at), at+judgedBlock
		}
	}
	return c
}

func (m *Mirror) isMetadata(offset uint64) bool {
	data, _ := m.needsVerifying(offset, 1)
	return !data
}

// rank returns the Judge's rank for a block of metadata, and 0 for a block of data.
func (m *Mirror) rank(offset uint64, block []byte) uint64 {
	if !m.isMetadata(offset) {
		return 0
	}
	return m.c.Judge.Rank(offset, block)
}

// comparable reports whether a range consists of whole blocks of metadata, and there are several current legs to
// compare.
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
	m.buffers.give(j.length)
	if c == nil {
		return j.readSlowly(nil, nil) // it waits for a leg, or returns the error
	}
	for _, piece := range j.read.Pieces {
		c.best = c.best[copy(piece, c.best):]
	}
	repair := false
	for _, l := range m.legs.Load().all {
		if d := c.damaged[l]; d.Wrong+d.Unreadable > 0 {
			d.Offset, d.Err = c.from, fmt.Errorf("%w in %d bytes", ErrDamaged, (d.Wrong+d.Unreadable)*judgedBlock)
			repair = m.c.Repair(l, &d) || repair
		}
	}
	if repair {
		_ = m.copyRange(c.from, c.to-c.from, nil, func(r block.Request, _ *Leg) error { return m.restore(r, nil) }) // the next read tries again
	}
	return nil
}

// improve takes a locked range that was read from one leg. Where another leg has better metadata, it copies that
// metadata into the buffer. It reports whether it has changed the buffer.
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
