package pool

import (
	"fmt"

	"ringo/memory/budget"
)

// A pool charges its heap to an account. An administrator's operation is refused if it does not
// fit. A guest's request never is: a volume that is opened for writing is charged for every leaf
// that it can come to have, and the rest is forced. That rest is bounded: reference counts by 4
// bytes for each extent of the pool, changes that wait for the journal by maxPendingBlocks and
// maxPendingFree.

const (
	volumeBytes = 256  // a volume without its table
	diskBytes   = 1024 // an open one, besides
	// journalBytes are the buffers to read or write the journal, and the changes that wait for it.
	journalBytes = (2*ioBatch + maxPendingBlocks) * unit
	elasticBytes = unit // an elastic pool
)

func tableBytes(leaves int) int64 { return 8 * int64(leaves) }

// bitmapBytes is the heap of three bitmaps and two tables of pages.
func bitmapBytes(extents uint32) int64 { return 3*int64(extents/8) + 2*8*int64(extents/pageCounts) }

// fixedBytes is the heap of a pool without volumes. An elastic one charges for its bitmaps and
// buffers while it has them.
func (l *layout) fixedBytes() int64 {
	if l.group != 0 {
		return elasticBytes
	}
	return bitmapBytes(l.extents) + journalBytes + parallelCopies*int64(l.copyBuffer())
}

// charge is the heap of a pool, and the amount charged to its account.
type charge struct {
	account *budget.Account
	heap    int64 // without the pages of reference counts, the table of partial extents, and the epochs
	charged int64
}

func (s *state) needs() int64 {
	return s.heap + pageBytes*int64(s.all.pages+s.kept.pages) + s.partials.bytes + s.tracking
}

// chargeFor charges for n more bytes of heap, which the caller takes before it lets go of metadata.mu.
func (s *state) chargeFor(n int64) error {
	more := s.needs() + n - s.charged
	if more <= 0 {
		return nil
	}
	if !s.account.Take(uint64(more)) {
		return fmt.Errorf("%w: the storage pool has %d KiB and needs %d KiB more", budget.ErrExceeded, s.charged>>10, (more+1023)>>10)
	}
	s.charged += more
	return nil
}

// updateCharge adjusts the charge to the pool's current needs.
func (s *state) updateCharge() {
	switch more := s.needs() - s.charged; {
	case more > 0:
		s.account.Force(uint64(more))
	case more < 0:
		s.account.Give(uint64(-more))
	}
	s.charged = s.needs()
}

// refund ends the use of the account.
func (c *charge) refund() {
	c.account.Give(uint64(c.charged))
	c.account = nil
}

// reserve counts the leaves that a volume can still get.
func (s *state) reserve(v *volume) {
	n := int64(0)
	if v.writer {
		n = s.reservation(len(v.leaves()), v.private)
	}
	s.heap += n - v.reserved
	v.reserved = n
}

// reservation returns the heap to reserve for a table with the given length and number of private
// leaves. No leaf is empty. An elastic pool reserves nothing.
func (s *state) reservation(length, private int) int64 {
	if s.elastic {
		return 0
	}
	return leafBytes * int64(max(min(length, int(s.count))-private, 0))
}

// growth returns the additional heap for a volume with a new table length and number of private
// leaves.
func (s *state) growth(v *volume, length, private int) int64 {
	n := tableBytes(length - len(v.leaves()))
	if v.writer {
		n += s.reservation(length, private) - v.reserved
	}
	return n
}

// parallelCopies is how many copies of whole extents run at once.
const parallelCopies = 4

// copyBuffer is the size of the buffer for one.
func (l *layout) copyBuffer() uint64 { return min(l.extent, 1<<20) }
