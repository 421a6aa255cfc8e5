package mirror

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
	"ringo/storage/clusterpool/checksum"
)

// ErrChecksum says that data does not match its checksum.
var ErrChecksum = fmt.Errorf("%w: the data does not match its checksum", block.ErrMedium)

// DamageError says where a leg is damaged.
type DamageError struct {
	Offset uint64 // of the first damaged block
	// Wrong counts the blocks that the leg has returned with wrong content. Unreadable counts the blocks with a medium
	// error.
	Wrong, Unreadable uint64
	Err               error // for the first damaged block: ErrChecksum, ErrDamaged, or the leg's own error
}

func (e *DamageError) Error() string { return e.Err.Error() }
func (e *DamageError) Unwrap() error { return e.Err }

// Findings counts the damaged blocks that a scrub has found. Only blocks in use count.
type Findings struct {
	Repaired  uint64 // a leg was rewritten from a sound copy on another
	Lost      uint64 // no leg has a sound copy
	Differing uint64 // the legs differ, and there is no checksum to choose by
}

// Add adds the counts of o to f.
func (f *Findings) Add(o Findings) {
	f.Repaired, f.Lost, f.Differing = f.Repaired+o.Repaired, f.Lost+o.Lost, f.Differing+o.Differing
}

// A reconciliation reads a locked range of whole blocks from all legs, chooses the right copy of each block, and
// rewrites the legs that lack it.
type reconciliation struct {
	*Mirror
	sums   *checksums // nil if the mirror has no checksums
	buffer []byte     // gets the best copy of each block
	offset uint64
	// holds reports whether a block is in use, as ErrorPolicy.Holds does. It is nil for a guest's request, where every
	// block counts as in use.
	holds func(offset uint64) bool

	want     []checksum.Sum
	readings []*reading
	current  []*Leg
	damage   map[*Leg]*DamageError
	rewrites []rewrite

	Findings
	failure    error // why a block is lost
	unreadable bool  // some block could not be read from any leg, so buffer has a gap
}

// A rewrite is a part of the buffer that has to be written to the legs other than from.
type rewrite struct {
	start, end uint64
	from       *Leg
	equalizes  bool // the legs differ there after a crash, and none is damaged
}

// run reads all attached legs, including legs that are being resynced: a block that matches its checksum is right,
// whichever leg has it. Then it repairs the legs, if the owner allows that.
func (r *reconciliation) run() (err error) {
	legs := r.legs.Load()
	r.current, r.want = legs.all[:legs.current], make([]checksum.Sum, len(r.buffer)/checksum.Block)
	r.readings = r.readEach(legs.all, dataOf, r.offset, uint64(len(r.buffer)))
	defer free(r.readings)
	answered := false
	for _, c := range r.readings {
		if slices.Contains(r.current, c.leg) {
			answered, err = answered || c.failure() == nil, cmp.Or(err, c.failure())
		}
	}
	if !answered && r.legs.Load() != legs { // a successor may have become current meanwhile
		return r.run()
	}
	if !answered {
		return cmp.Or(err, errNoLeg)
	}
	if err := r.expect(); err != nil {
		return err
	}
	for i := range r.want {
		r.settleBlock(i)
	}
	return r.repair()
}

// expect fills in r.want with the expected checksums. If no copy of a block in use matches, the checksum itself may be
// wrong, so expect reads the checksums again from all legs.
func (r *reconciliation) expect() error {
	if r.sums == nil {
		r.exempt(r.offset, r.want)
		return nil
	}
	if err := r.expected(r.sums, r.offset, r.want, false); err != nil {
		return err
	}
	for i, w := range r.want {
		doubtful := w > checksum.Exempt || w == checksum.Unknown && r.sums.complete.Load()
		if doubtful && !r.isUnequal(r.at(i), 1) && r.proven(i) == nil && r.inUse(i) {
			return r.expected(r.sums, r.offset, r.want, true)
		}
	}
	return nil
}

func (r *reconciliation) at(i int) uint64 { return r.offset + uint64(i)*checksum.Block }

func (r *reconciliation) inUse(i int) bool {
	return r.holds == nil || r.holds(r.at(i))
}

// isCurrent reports whether a leg should have the last write to a block.
func (r *reconciliation) isCurrent(c *reading, i int) bool {
	return slices.Contains(r.current, c.leg) && !r.lacks(c.leg, r.at(i), checksum.Block)
}

// proven returns the nearest copy of a block that matches its checksum, or nil. In an unequal region the checksum may
// predate the last write, so a match there counts only on a current leg.
func (r *reconciliation) proven(i int) *reading {
	for _, c := range r.readings {
		if r.want[i] > checksum.Exempt && c.errs[i] == nil && r.sums.table.Of(r.at(i)/checksum.Block, c.block(i)) == r.want[i] &&
			(!r.isUnequal(r.at(i), 1) || r.isCurrent(c, i)) {
			return c
		}
	}
	return nil
}

// vote chooses a copy of a block without a checksum. For metadata the highest rank wins. Otherwise the content that
// most current legs have wins, and the nearest leg breaks a tie.
func (r *reconciliation) vote(i int) (best *reading, votes, voters int) {
	at, rank := r.at(i), uint64(0)
	counts := func(c *reading) bool { return c.errs[i] == nil && r.isCurrent(c, i) }
	for _, c := range r.readings {
		if !counts(c) {
			continue
		}
		same, own := 0, r.rank(at, c.block(i))
		for _, o := range r.readings {
			if counts(o) && bytes.Equal(c.block(i), o.block(i)) {
				same++
			}
		}
		voters++
		if own > rank || own == rank && same > votes {
			best, votes, rank = c, same, own
		}
	}
	return best, votes, voters
}

// settleBlock chooses the right copy of a block, and notes which legs lack it.
func (r *reconciliation) settleBlock(i int) {
	at, to := r.at(i), r.buffer[i*checksum.Block:][:checksum.Block]
	if best := r.proven(i); best != nil {
		copy(to, best.block(i))
		if r.isUnequal(at, 1) && r.tracking.Load() {
			// Perhaps only one leg has this checksum, and it may drop out before the segment is stored again.
			r.sums.table.Record(at/checksum.Block, r.want[i:i+1])
		}
		r.compareWith(best, i)
		return
	}
	best, votes, voters := r.vote(i)
	if best == nil {
		r.unreadable = true
		if r.sums != nil && r.isUnequal(at, 1) { // its checksum may predate the last write
			r.sums.table.Record(at/checksum.Block, []checksum.Sum{checksum.Unverified})
		}
		r.lose(i, block.ErrMedium)
		return
	}
	copy(to, best.block(i))
	switch w := r.want[i]; {
	case w == checksum.Exempt:
	case r.isUnequal(at, 1): // the checksum may predate the last write, which was never flushed if the legs differ
	case w > checksum.Exempt || w == checksum.Unknown && r.sums != nil && r.sums.complete.Load() && votes < 2:
		r.lose(i, ErrChecksum)
		return
	case 2*votes <= voters: // both copies stay, since either may be the right one
		if r.inUse(i) {
			r.Differing++
		}
		return
	}
	if r.sums != nil && r.want[i] != checksum.Exempt && r.tracking.Load() {
		r.sums.record(at, to)
	}
	r.compareWith(best, i)
}

// lose records that a block has no sound copy, unless the block is unused.
func (r *reconciliation) lose(i int, cause error) {
	if !r.inUse(i) {
		return
	}
	r.Lost++
	r.failure = cmp.Or(r.failure, cause)
	for _, c := range r.readings {
		if r.isCurrent(c, i) {
			r.noteDamage(c, i)
		}
	}
}

// compareWith plans the repair of the legs that do not have the best copy of a block.
func (r *reconciliation) compareWith(best *reading, i int) {
	at, damaged := r.at(i), false
	unequal, missing := r.isUnequal(at, 1), r.bad.within(at, checksum.Block) != nil
	for _, c := range r.readings {
		err := c.errs[i]
		switch {
		case err == nil && bytes.Equal(c.block(i), best.block(i)):
		case unequal:
			missing = true
		case !r.isCurrent(c, i):
		case err == nil && r.isMetadata(at) && r.rank(at, c.block(i)) == r.rank(at, best.block(i)):
		case r.inUse(i):
			damaged = r.noteDamage(c, i) || damaged
		}
	}
	if damaged {
		r.Repaired++
	} else if !missing {
		return
	}
	next := rewrite{at, at + checksum.Block, best.leg, unequal}
	if n := len(r.rewrites) - 1; n >= 0 && r.rewrites[n] == (rewrite{r.rewrites[n].start, at, next.from, unequal}) {
		r.rewrites[n].end = next.end
	} else {
		r.rewrites = append(r.rewrites, next)
	}
}

// noteDamage counts a damaged block against a leg, and reports whether it did. A leg that has failed as a whole is not
// counted.
func (r *reconciliation) noteDamage(c *reading, i int) bool {
	cause := c.errs[i]
	if cause == nil {
		cause = ErrChecksum
	} else if !errors.Is(cause, block.ErrMedium) {
		return false
	}
	if r.damage == nil {
		r.damage = map[*Leg]*DamageError{}
	}
	if r.damage[c.leg] == nil {
		r.damage[c.leg] = &DamageError{Offset: r.at(i), Err: cause}
	}
	if c.errs[i] == nil {
		r.damage[c.leg].Wrong++
	} else {
		r.damage[c.leg].Unreadable++
	}
	return true
}

// repair reports the damage, and rewrites what some legs lack.
func (r *reconciliation) repair() error {
	writes := r.tracking.Load() // false for a reader
	for _, c := range r.readings {
		if d := r.damage[c.leg]; d != nil {
			writes = r.c.Repair(c.leg, d) && writes
		}
	}
	if r.Lost > 0 && r.c.Lost != nil {
		r.c.Lost(r.failure)
	}
	for i := 0; writes && i < len(r.rewrites); i++ {
		w := r.rewrites[i]
		data := r.buffer[w.start-r.offset : w.end-r.offset]
		err := r.restore(block.Request{Op: block.Write, Offset: w.start, Length: w.end - w.start, Pieces: [][]byte{data}}, w.from)
		if err != nil && (w.equalizes || r.holds != nil) { // a read has its data anyway, and the next read tries the repair again
			return err
		}
	}
	return nil
}
