package mirror

import (
	"errors"
	"fmt"

	"ringo/storage/block"
)

// judgedBlock is the size and the alignment of what a Judge ranks.
const judgedBlock = 4096

// Judge knows the metadata of the mirror's user, which has checksums.
type Judge interface {
	// Next returns the first range of metadata that ends after an offset.
	Next(offset uint64) (start, end uint64)
	// Rank is higher for the better of two copies of a block.
	Rank(offset uint64, block []byte) uint64
}

// ErrDamaged says that a leg has worse metadata than another.
var ErrDamaged = errors.New("its metadata is damaged")

// comparison is the result of compare.
type comparison struct {
	best     []byte
	damaged  map[*Leg]DamageError // counts the blocks that are worse or unreadable
	from, to uint64               // the range that has them
}

// compare takes the best copy of each block of a range. It returns nil if no leg gives one of them.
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

// rank is Judge.Rank for any block.
func (m *Mirror) rank(offset uint64, block []byte) uint64 {
	if !m.isMetadata(offset) {
		return 0
	}
	return m.c.Judge.Rank(offset, block)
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
	m.buffers.give(j.length)
	if c == nil {
		return j.readSlowly(nil, nil) // it waits, or finds the error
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
