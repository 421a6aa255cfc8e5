package pool

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ringo/memory/budget"
	"ringo/storage/block"
)

// areaReader reads the blocks of an area in order, from the copy that is intact.
//
// A read error never counts as the end of the journal: Open writes the state that it has found, and
// the changes after that block would be lost for good.
type areaReader struct {
	*journal
	area       int
	generation uint64      // of the first block
	current    [2]bool     // the copy begins with that generation
	failed     error       // the last read error
	chunks     [2][]byte   // read-ahead of each copy
	from       [2]uint32   // its first block
	cache      *blockCache // an elastic pool uses it instead of chunks
}

const ioBatch = 64 // blocks

// blockCopy is one of the two copies of a journal block.
type blockCopy struct {
	head    blockHead
	records []byte
	whole   bool
	damaged bool // it was written as a block of this pool, and is not whole
	err     error
}

// copies reads both copies of a block. It fails if one is unreadable and the other one is
// unreadable or damaged.
func (a *areaReader) copies(n uint32) ([2]blockCopy, error) {
	return a.withSecond(a.copyOf(0, n), n)
}

func (a *areaReader) copyOf(side int, n uint32) blockCopy {
	b, err := a.read(side, n)
	if err != nil {
		a.failed = fmt.Errorf("block %d of the storage pool's journal: %w", n, err)
		return blockCopy{err: a.failed}
	}
	h, whole := a.parseBlock(b, n)
	if !whole {
		return blockCopy{damaged: [16]byte(b[36:52]) == a.id || a.generation != 0 && h.generation == a.generation}
	}
	return blockCopy{head: h, records: b[journalHead:][:h.used], whole: true}
}

// withSecond returns both copies of block n, for a caller that has already read the first.
func (a *areaReader) withSecond(first blockCopy, n uint32) ([2]blockCopy, error) {
	c := [2]blockCopy{first, a.copyOf(1, n)}
	for side := range c {
		if other := &c[1-side]; c[side].err != nil && (other.err != nil || other.damaged) {
			return c, c[side].err
		}
	}
	return c, nil
}

// begin finds the generation of the area, and reports whether it has one. Where the copies
// differ, the newer one counts: the other was not written to its end.
func (a *areaReader) begin() (bool, error) {
	c, err := a.copies(0)
	if err != nil {
		return false, err
	}
	a.generation = max(c[0].head.generation, c[1].head.generation)
	for side := range c {
		a.current[side] = c[side].whole && c[side].head.generation == a.generation
	}
	return c[0].whole || c[1].whole, nil
}

// block gives a block of the area's generation, or nil if it is known not to be there. A
// stable change is in both copies, so one that is current can tell that alone.
func (a *areaReader) block(n uint32) (*blockCopy, error) {
	first := a.copyOf(0, n)
	if first.whole && first.head.generation == a.generation {
		return &first, nil
	}
	c, err := a.withSecond(first, n)
	if err != nil {
		return nil, err
	}
	for side := range c {
		if c[side].whole && c[side].head.generation == a.generation {
			return &c[side], nil
		}
		if c[side].err != nil && !a.current[1-side] {
			err = c[side].err
		}
	}
	return nil, err
}

func (a *areaReader) read(side int, n uint32) ([]byte, error) {
	if a.cache != nil {
		return a.cache.block(a.area, side, n)
	}
	have := uint32(len(a.chunks[side]) / unit)
	if n < a.from[side] || n >= a.from[side]+have {
		count := min(ioBatch, a.layout.area-n)
		b := slices.Grow(a.chunks[side][:0], int(count)*unit)[:count*unit]
		a.chunks[side] = b[:0]
		err := block.ReadAt(a.below, b, a.areaOffset(a.area, side)+uint64(n)*unit)
		if err != nil { // perhaps another block's fault
			b = b[:unit]
			err = block.ReadAt(a.below, b, a.areaOffset(a.area, side)+uint64(n)*unit)
		}
		if err != nil {
			return nil, err
		}
		a.chunks[side], a.from[side] = b, n
	}
	return a.chunks[side][(n-a.from[side])*unit:][:unit], nil
}

// recover replays the newest state, and positions the journal after it.
func (j *journal) recover(account *budget.Account) (*state, error) {
	s, _, err := j.load(account, nil, func(a *areaReader, end uint32) error { return a.checkEnd(end, j.layout.area) })
	if err != nil {
		return nil, err
	}
	if err := s.endReplay(); err != nil {
		s.refund()
		return nil, err
	}
	return s, nil
}

// beginAreas returns readers of the areas that have a first block, the newest first. If there is
// none, the error says why.
func (j *journal) beginAreas(cache *blockCache) (areas []*areaReader, err error) {
	var failed error
	for i := range 2 {
		a := &areaReader{journal: j, area: i, cache: cache}
		there, err := a.begin()
		if err != nil {
			return nil, err
		}
		failed = cmp.Or(failed, a.failed)
		if there {
			areas = append(areas, a)
		}
	}
	if len(areas) == 0 {
		return nil, cmp.Or(failed, errNoState)
	}
	slices.SortStableFunc(areas, func(a, b *areaReader) int { return cmp.Compare(b.generation, a.generation) })
	areas[0].failed = cmp.Or(areas[0].failed, failed)
	return areas, nil
}

var errNoState = fmt.Errorf("%w: neither area of its journal has a whole state", ErrDamaged)

// load replays the newest area whose first change, the state, was completely written. check gets
// the end of each area that is tried. The journal takes the newest generation that was begun.
func (j *journal) load(account *budget.Account, cache *blockCache, check func(*areaReader, uint32) error) (*state, *areaReader, error) {
	areas, err := j.beginAreas(cache)
	if err != nil {
		return nil, nil, err
	}
	var failed error
	for _, a := range areas {
		s, err := newState(&j.layout, account)
		if err != nil {
			return nil, nil, err
		}
		end, err := a.replay(s, 0)
		if err == nil {
			err = check(a, end)
		}
		if err == nil && end > 0 {
			j.area, j.generation, j.next = a.area, areas[0].generation, end
			return s, a, nil
		}
		s.refund()
		if err != nil {
			return nil, nil, err
		}
		failed = cmp.Or(failed, a.failed)
	}
	return nil, nil, cmp.Or(failed, errNoState)
}

// replay applies the whole changes from block next on, and returns the block after them.
func (a *areaReader) replay(s *state, next uint32) (uint32, error) {
	for next < a.layout.area {
		count, err := a.whole(next)
		if count == 0 {
			return next, err
		}
		if next == 0 {
			a.base = count
		}
		for end := next + count; next < end; next++ {
			if err := a.apply(s, next); err != nil {
				return 0, err
			}
		}
	}
	return next, nil
}

// checkEnd looks for later changes between the end of the journal and limit. A change is written
// when the one before it is stable, so one that is cut short is the last.
func (a *areaReader) checkEnd(end, limit uint32) error {
	for n := end; n < min(limit, a.layout.area); n++ {
		b, err := a.block(n)
		if err != nil {
			return err
		}
		if b != nil && b.head.first > end {
			return cmp.Or(a.failed, fmt.Errorf("%w: block %d of its journal is lost in both copies, but not those behind it", ErrDamaged, end))
		}
	}
	return nil
}

// apply replays a block that whole has found. It may have to be read again.
func (a *areaReader) apply(s *state, n uint32) error {
	b, err := a.block(n)
	if b == nil {
		return cmp.Or(err, a.failed, fmt.Errorf("block %d of the storage pool's journal has changed between two reads: %w", n, block.ErrMedium))
	}
	if err := s.replay(b.records); errors.Is(err, budget.ErrExceeded) {
		return fmt.Errorf("block %d of the journal: %w", n, err)
	} else if err != nil {
		return fmt.Errorf("%w: block %d of its journal: %w", ErrDamaged, n, err)
	}
	return nil
}

// whole returns the number of blocks of the change that begins at n, 0 if not all
// of them are there.
func (a *areaReader) whole(n uint32) (uint32, error) {
	first, err := a.block(n)
	if first == nil || first.head.first != n || first.head.count > a.layout.area-n {
		return 0, err
	}
	for i := uint32(1); i < first.head.count; i++ {
		if b, err := a.block(n + i); b == nil || b.head.first != n || b.head.count != first.head.count {
			return 0, err
		}
	}
	return first.head.count, nil
}
