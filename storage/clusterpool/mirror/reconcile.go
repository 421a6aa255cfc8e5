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
	Offset uint64 // of the first block
	// Wrong and Unreadable count the blocks that it has returned with other content, and those with a medium error.
	Wrong, Unreadable uint64
	Err               error // of the first block: ErrChecksum, ErrDamaged, or the leg's
}

func (e *DamageError) Error() string { return e.Err.Error() }
func (e *DamageError) Unwrap() error { return e.Err }

// Findings counts blocks in use.
type Findings struct {
	Repaired  uint64 // some leg had no sound copy, and another had
	Lost      uint64 // no leg has a sound copy
	Differing uint64 // the legs differ, and there is no checksum to choose by
}

// Add adds other findings.
func (f *Findings) Add(o Findings) {
	f.Repaired, f.Lost, f.Differing = f.Repaired+o.Repaired, f.Lost+o.Lost, f.Differing+o.Differing
}

// reconciliation compares the legs in a locked range of whole blocks.
type reconciliation struct {
	*Mirror
	sums   *checksums // nil if the mirror has none
	buffer []byte     // gets the best copy of each block
	offset uint64
	// holds is ErrorPolicy.Holds; nil for a request, which needs all its blocks.
	holds func(offset uint64) bool

	want     []checksum.Sum
	readings []*reading
	current  []*Leg
	damage   map[*Leg]*DamageError
	rewrites []rewrite

	Findings
	failure    error // why a block is lost
	unreadable bool  // buffer lacks a block, even a wrong copy of it
}

// rewrite is a part of the buffer that some leg lacks.
type rewrite struct {
	start, end uint64
	from       *Leg
	equalizes  bool // the legs differ there after a crash, and none is damaged
}

// run reads all attached legs, also those that are being resynced: a block that matches its checksum is right,
// whichever leg has it. It repairs the legs if the owner allows that.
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

// expect gets the checksums. If a block in use has no copy that matches, its checksum may be what is wrong.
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

// proven returns the nearest copy of a block that matches its checksum; nil if there is none. A checksum that may be
// behind proves no outdated copy.
func (r *reconciliation) proven(i int) *reading {
	for _, c := range r.readings {
		if r.want[i] > checksum.Exempt && c.errs[i] == nil && r.sums.Of(r.at(i)/checksum.Block, c.block(i)) == r.want[i] &&
			(!r.isUnequal(r.at(i), 1) || r.isCurrent(c, i)) {
			return c
		}
	}
	return nil
}

// vote returns the copy of a block that most current legs have, or the best one of metadata. The nearest wins a tie.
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
		r.compareWith(best, i)
		return
	}
	best, votes, voters := r.vote(i)
	if best == nil {
		r.unreadable = true
		if r.sums != nil && r.isUnequal(at, 1) { // its checksum may be behind
			r.sums.Record(at/checksum.Block, []checksum.Sum{checksum.Unverified})
		}
		r.lose(i, block.ErrMedium)
		return
	}
	copy(to, best.block(i))
	switch w := r.want[i]; {
	case w == checksum.Exempt:
	case r.isUnequal(at, 1): // its checksum may be behind, and no write was answered where the legs differ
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

// lose notes a block without a sound copy.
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

// noteDamage counts a block against a leg, unless that has failed as a whole.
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
	writes := r.tracking.Load() // a reader does not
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
		if err != nil && (w.equalizes || r.holds != nil) { // a read has its data, and the next one tries again
			return err
		}
	}
	return nil
}
