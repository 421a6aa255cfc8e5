package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/layer"
)

// parallelStores is how many segments StoreChecksums has in flight.
const parallelStores = 8

// checksums holds a mirror's checksums, and the locks of their segments.
type checksums struct {
	*checksum.Table
	// complete says that each block in use has a checksum. A block without one then counts as damaged.
	complete atomic.Bool
	// segments locks a segment, by its number, while it is read as a whole or written.
	segments rangeLocks
}

// UseChecksums makes the mirror verify all reads and record the checksums of all writes from now on. Each leg must have
// its Sums, and a writer must call Track or Load too. An earlier table is dropped, together with the checksums that it
// has not stored.
func (m *Mirror) UseChecksums(salt uint64, complete bool) {
	c := &checksums{Table: checksum.NewTable(checksum.Salt(salt), m.c.Account)}
	c.complete.Store(complete)
	last := m.checksums.Swap(c)
	c.Grow(m.Size())
	if last != nil {
		last.Close()
	}
	if m.refunded.Load() {
		c.Close()
	}
}

// HasChecksums reports whether UseChecksums was called.
func (m *Mirror) HasChecksums() bool { return m.checksums.Load() != nil }

// CompleteChecksums says that a scrub has given each block in use its checksum.
func (m *Mirror) CompleteChecksums() { m.checksums.Load().complete.Store(true) }

// Refund returns the memory of the checksums to Config.Account. Call it when the mirror is no longer used.
func (m *Mirror) Refund() {
	m.refunded.Store(true)
	if c := m.checksums.Load(); c != nil {
		c.Close()
	}
}

func sumsOf(l *Leg) block.Disk { return l.Sums }

// withSegment locks a segment, and calls f with a buffer for it.
func (c *checksums) withSegment(number uint64, f func(*checksum.Segment) error) error {
	turn := c.segments.enqueue(number, 1)
	turn.wait()
	defer c.segments.unlock(turn)
	b := layer.NewBuffer(checksum.SegmentSize)
	defer b.Free()
	return f((*checksum.Segment)(b.Bytes))
}

// readSegment reads a segment that the caller has locked. It reads from several legs the first time, and whenever
// compare is set. One leg would not do: if it has lost both a write of data and the write of its checksum, it looks
// sound by itself.
func (m *Mirror) readSegment(c *checksums, number uint64, to *checksum.Segment, compare bool) error {
	loaded, blank := c.Known(number)
	if blank && !compare {
		clear(to[:])
		return nil
	}
	if l := m.nearest(nil); loaded && !compare && l != nil && block.ReadAt(l.Sums, to[:], number*checksum.SegmentSize) == nil && c.Current(number, to) {
		return nil
	}
	legs := m.quickLegs()
	if compare {
		legs = m.currentLegs()
	}
	all := m.readEach(legs, sumsOf, number*checksum.SegmentSize, checksum.SegmentSize)
	defer free(all)
	var copies []checksum.Copy
	var failure error
	for _, r := range all {
		if err := r.failure(); err != nil {
			failure = err
			continue
		}
		own := checksum.Copy{Segment: (*checksum.Segment)(r.data)}
		for page, err := range r.errs {
			own.Unreadable[page] = err != nil
		}
		copies = append(copies, own)
		if err := cmp.Or(r.errs...); err != nil && !compare && len(legs) < m.legs.Load().current {
			return m.readSegment(c, number, to, true)
		} else if err != nil { // the next store repairs it
			m.c.Repair(r.leg, &DamageError{Offset: number * checksum.SegmentData, Unreadable: 1, Err: fmt.Errorf("its checksums: %w", err)})
		}
	}
	if len(copies) == 0 {
		return cmp.Or(failure, errNoLeg)
	}
	c.Load(number, to, copies)
	return nil
}

// expected fills want with the checksums of a locked range. With compare it bypasses the cache, and reads them from all
// legs.
func (m *Mirror) expected(c *checksums, offset uint64, want []checksum.Sum, compare bool) error {
	for at, rest := offset, want; len(rest) > 0; {
		number, first := at/checksum.SegmentData, at/checksum.Block
		some := rest[:min(uint64(len(rest)), (number+1)*checksum.SegmentData/checksum.Block-first)]
		at, rest = at+uint64(len(some))*checksum.Block, rest[len(some):]
		if _, ok := c.Lookup(first, some); ok && !compare {
			continue
		}
		err := c.withSegment(number, func(s *checksum.Segment) error {
			if _, ok := c.Lookup(first, some); ok && !compare { // whoever held the lock before has read it
				return nil
			}
			err := m.readSegment(c, number, s, compare)
			if err == nil {
				c.LookupIn(first, some, s)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	m.exempt(offset, want)
	return nil
}

// exempt marks the blocks in want that are not verified: metadata, which has checksums of its own, and the regions of
// SkipMarked.
func (m *Mirror) exempt(offset uint64, want []checksum.Sum) {
	for i := range want {
		if at := offset + uint64(i)*checksum.Block; m.isMetadata(at) || m.unverified.overlaps(m.regions(at, 1)) {
			want[i] = checksum.Exempt
		}
	}
}

// record computes the checksums of whole blocks that were written to all legs, and enters them in the table. The caller
// has locked their range.
func (c *checksums) record(offset uint64, data []byte) {
	var batch [checksum.Batch]checksum.Sum
	for first, b := offset/checksum.Block, (checksum.Blocks{Piece: data}); len(b.Piece) > 0; {
		sums := batch[:min(len(batch), len(b.Piece)/checksum.Block)]
		c.Compute(first, &b, sums)
		c.Record(first, sums)
		first += uint64(len(sums))
	}
}

// storeSegment writes a segment to all legs. Unless always is set, it skips a segment that is not dirty.
func (m *Mirror) storeSegment(c *checksums, number uint64, always bool) error {
	return c.withSegment(number, func(s *checksum.Segment) error {
		if number*checksum.SegmentData >= m.Size() { // the volume has shrunk, and the owner may free the slabs there
			c.Forget(number)
			return nil
		}
		if !always && !c.IsDirty(number) {
			return nil
		}
		if err := m.readSegment(c, number, s, false); err != nil {
			return err
		}
		// A stale leg gets a segment only when its resync copies a marked region of that segment. A scrub changes
		// checksums without marking anything, so one region is marked here.
		if offset, changed := c.Seal(number, s); changed {
			if err := m.bitmap.mark(m.regions(offset, 1)); err != nil {
				return err
			}
		}
		r := block.Request{Op: block.Write, Offset: number * checksum.SegmentSize, Length: checksum.SegmentSize, Pieces: [][]byte{s[:]}}
		err := m.writeAll(r, sumsOf, nil)
		if err == nil {
			c.Stored(number, s)
		}
		return err
	})
}

// StoreChecksums makes the checksums of all answered writes stable.
func (m *Mirror) StoreChecksums() error { return m.StoreSomeChecksums(int(^uint(0) >> 1)) }

// StoreSomeChecksums writes at most the given number of dirty segments. The others wait for later calls.
func (m *Mirror) StoreSomeChecksums(segments int) error {
	c := m.checksums.Load()
	if c == nil {
		return nil
	}
	due := c.NextDirty(segments)
	var next atomic.Int64
	return errors.Join(layer.Parallel(min(len(due), parallelStores), func(int) error {
		for i := int(next.Add(1)); i <= len(due); i = int(next.Add(1)) {
			if err := m.storeSegment(c, due[i-1], false); err != nil {
				return err
			}
		}
		return nil
	})...)
}
