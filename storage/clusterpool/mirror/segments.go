package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/layer"
)

// parallelStores is how many segments StoreChecksums has in flight.
const parallelStores = 8

// checksums holds a mirror's checksums, and the locks of their segments.
type checksums struct {
	table *checksum.Table
	// complete says that each block in use has a checksum. A block without one then counts as damaged.
	complete atomic.Bool
	// segments locks a segment, by its number, while it is read as a whole or written.
	segments rangeLocks
}

// UseChecksums makes the mirror verify all reads and record the checksums of all writes from now on. Each leg must have
// its Sums, and a writer must call Track or Load too. An earlier table is dropped, together with the checksums that it
// has not stored.
func (m *Mirror) UseChecksums(salt uint64, complete bool) {
	c := &checksums{table: checksum.NewTable(checksum.Salt(salt), m.c.Account)}
	c.table.OnDirty = m.c.Unstored
	c.complete.Store(complete)
	c.table.UseIdleMemory()
	last := m.checksums.Swap(c)
	c.table.Grow(m.Size())
	if last != nil {
		last.table.Close()
	}
	if m.refunded.Load() {
		c.table.Close()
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
		c.table.Close()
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
	loaded, blank := c.table.Known(number)
	if blank && !compare {
		clear(to[:])
		return nil
	}
	if l := m.nearest(nil); loaded && !compare && l != nil && block.ReadAt(l.Sums, to[:], number*checksum.SegmentSize) == nil && c.table.Current(number, to) {
		return nil
	}
	attached := m.legs.Load()
	legs := m.quickLegs()
	if compare {
		legs = m.currentLegs()
	}
	hasSlowLegs := !compare && len(legs) < attached.current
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
		if err := cmp.Or(r.errs...); err != nil && hasSlowLegs {
			return m.readSegment(c, number, to, true)
		} else if err != nil { // the next store repairs it
			m.c.Repair(r.leg, &DamageError{Offset: number * checksum.SegmentData, Unreadable: 1, Err: fmt.Errorf("its checksums: %w", err)})
		}
	}
	if len(copies) == 0 && (hasSlowLegs || m.legs.Load() != attached) { // some current leg may not have been asked
		return m.readSegment(c, number, to, true)
	}
	if len(copies) == 0 {
		return cmp.Or(failure, errNoLeg)
	}
	c.table.Load(number, to, copies)
	return nil
}

// expected fills want with the checksums of a locked range. With compare it bypasses the cache, and reads them from all
// legs.
func (m *Mirror) expected(c *checksums, offset uint64, want []checksum.Sum, compare bool) error {
	for at, rest := offset, want; len(rest) > 0; {
		number, first := at/checksum.SegmentData, at/checksum.Block
		some := rest[:min(uint64(len(rest)), (number+1)*checksum.SegmentData/checksum.Block-first)]
		at, rest = at+uint64(len(some))*checksum.Block, rest[len(some):]
		if _, ok := c.table.Lookup(first, some); ok && !compare {
			continue
		}
		err := c.withSegment(number, func(s *checksum.Segment) error {
			if _, ok := c.table.Lookup(first, some); ok && !compare { // whoever held the lock before has read it
				return nil
			}
			err := m.readSegment(c, number, s, compare)
			if err == nil {
				c.table.LookupIn(first, some, s)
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
		if at := offset + uint64(i)*checksum.Block; m.isMetadata(at) || m.unverified.overlaps(at, 1) {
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
		c.table.Compute(first, &b, sums)
		c.table.Record(first, sums)
		first += uint64(len(sums))
	}
}

// storeSegment writes a segment to all legs, if it is dirty.
func (m *Mirror) storeSegment(c *checksums, number uint64) error {
	return c.withSegment(number, func(s *checksum.Segment) error {
		if m.isBeyond(c, number) || !c.table.IsDirty(number) {
			return nil
		}
		if err := m.readSegment(c, number, s, false); err != nil {
			return err
		}
		return m.seal(c, number, s)
	})
}

// copySegment gives a segment to a leg that is being resynced. A segment that is not dirty keeps its generation, so a
// third leg that is out misses nothing.
func (m *Mirror) copySegment(c *checksums, number uint64, to *Leg) error {
	return c.withSegment(number, func(s *checksum.Segment) error {
		if m.isBeyond(c, number) {
			return nil
		}
		if err := m.readSegment(c, number, s, false); err != nil {
			return err
		}
		if c.table.IsDirty(number) {
			return m.seal(c, number, s)
		}
		return m.writeOne(to, segmentWrite(number, s), sumsOf)
	})
}

// isBeyond reports whether a locked segment lies beyond the mirror's end, and then forgets its updates. The volume has
// shrunk, and the owner may free the slabs there.
func (m *Mirror) isBeyond(c *checksums, number uint64) bool {
	if number*checksum.SegmentData < m.Size() {
		return false
	}
	c.table.Forget(number)
	return true
}

// seal writes the next generation of a locked segment to all legs. s has its stored content.
func (m *Mirror) seal(c *checksums, number uint64, s *checksum.Segment) error {
	// A stale leg gets a segment only when its resync copies a region of that segment. A scrub or a repair changes
	// segments without writing data, so one region is marked here.
	if err := m.bitmap.mark(m.regions(c.table.Seal(number, s), 1)); err != nil {
		return err
	}
	err := m.writeAll(segmentWrite(number, s), sumsOf, nil)
	if err == nil {
		c.table.Stored(number, s)
	}
	return err
}

func segmentWrite(number uint64, s *checksum.Segment) block.Request {
	return block.Request{Op: block.Write, Offset: number * checksum.SegmentSize, Length: checksum.SegmentSize, Pieces: [][]byte{s[:]}}
}

// HasUnstoredChecksums reports whether a segment is dirty.
func (m *Mirror) HasUnstoredChecksums() bool {
	c := m.checksums.Load()
	return c != nil && c.table.Dirty() > 0
}

// StoreChecksums makes all answered writes stable, with their checksums.
func (m *Mirror) StoreChecksums() error {
	if err := m.StoreSomeChecksums(math.MaxInt); err != nil {
		return err
	}
	return m.Flush()
}

// StoreSomeChecksums writes at most the given number of dirty segments, without a flush. The others wait for later calls.
func (m *Mirror) StoreSomeChecksums(segments int) error {
	c := m.checksums.Load()
	if c == nil {
		return nil
	}
	due := c.table.NextDirty(segments)
	var next atomic.Int64
	return errors.Join(layer.Parallel(min(len(due), parallelStores), func(int) error {
		for i := int(next.Add(1)); i <= len(due); i = int(next.Add(1)) {
			if err := m.storeSegment(c, due[i-1]); err != nil {
				return err
			}
		}
		return nil
	})...)
}
