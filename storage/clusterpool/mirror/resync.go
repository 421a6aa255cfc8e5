package mirror

import (
	"cmp"
	"errors"
	"slices"

	"ringo/storage/block"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/layer"
)

// ErrDetached says that a leg was dropped during its resync.
var ErrDetached = errors.New("the leg has failed again")

// regions returns the first region of a range, and the one after its last.
func (m *Mirror) regions(offset, length uint64) (first, end uint64) {
	return offset / m.c.Region, (offset + length + m.c.Region - 1) / m.c.Region
}

// Pace is called before each region that is copied, with its size and the bytes that are left. It may
// wait, and ends the copy by an error.
type Pace func(bytes, left uint64) error

// Resync brings a leg that is attached and not current up to date: the regions of a size that it has missed, or all of
// them. Afterwards it has what the current legs have, and their bitmap, and all of that is stable.
func (m *Mirror) Resync(l *Leg, size uint64, all bool, pace Pace) error {
	var due []uint64
	for region, end := m.regions(0, size); region < end; region++ {
		if (all || m.bitmap.hasChanged(region)) && (region >= l.Inherited/m.c.Region || m.bitmap.wasWritten(region)) {
			due = append(due, region)
		}
	}
	r := resync{Mirror: m, leg: l}
	if err := errors.Join(r.copyRegions(due, size, pace), r.awaitChunk()); err != nil {
		return err
	}
	if err := errors.Join(m.bitmap.rewrite(size), m.Flush()); err != nil {
		return err
	}
	if !slices.Contains(m.legs.Load().all, l) {
		return ErrDetached
	}
	return nil
}

// resync is the state of one Resync. It reads each chunk while the one before it is written.
type resync struct {
	*Mirror
	leg      *Leg
	segments uint64     // segments of checksums below this number are on the leg, or not needed there
	chunk    chan error // has the result of the chunk in flight; nil if there is none
	chunkAt  uint64
}

func (r *resync) copyRegions(due []uint64, size uint64, pace Pace) error {
	for i, region := range due {
		offset := region * r.c.Region
		switch {
		case r.bad.count.Load() > 0: // the next owner may not know of the bad sectors
			r.leg.Copied = 0
		case r.chunk != nil:
			r.leg.Copied = r.chunkAt
		default:
			r.leg.Copied = offset
		}
		if err := pace(r.c.Region, uint64(len(due)-i)*r.c.Region); err != nil {
			return err
		}
		if err := r.equalize(region); err != nil {
			return err
		}
		if err := r.copyRegion(offset, min(offset+r.c.Region, size)); err != nil {
			return err
		}
	}
	return nil
}

func (r *resync) copyRegion(offset, end uint64) error {
	c := r.checksums.Load()
	for r.segments = max(r.segments, offset/checksum.SegmentData); c != nil && r.segments*checksum.SegmentData < end; r.segments++ {
		if err := r.copySegment(c, r.segments, r.leg); err != nil {
			return err
		}
	}
	for ; offset < end; offset += maxChunk {
		at, result := offset, make(chan error, 1)
		go func() { result <- r.copyChunk(c, at, min(end-at, maxChunk)) }()
		err := r.awaitChunk()
		r.chunk, r.chunkAt = result, at
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *resync) copyChunk(c *checksums, offset, length uint64) error {
	write := r.writerTo(r.leg)
	return r.withChunk(offset, length, func(buffer []byte) error {
		if c == nil {
			return r.copySectors(buffer, offset, nil, write)
		}
		return r.copyVerified(c, buffer, offset, write)
	})
}

// awaitChunk returns the result of the chunk in flight.
func (r *resync) awaitChunk() error {
	if r.chunk == nil {
		return nil
	}
	err := <-r.chunk
	r.chunk = nil
	return err
}

// A writer receives one part of a range that is being copied. from is a leg that has this part already, or nil.
type writer func(r block.Request, from *Leg) error

// copyRange reads a range from a current leg other than except, and passes it to write as requests.
func (m *Mirror) copyRange(offset, length uint64, except *Leg, write writer) error {
	return m.eachChunk(offset, length, func(buffer []byte, at uint64) error { return m.copySectors(buffer, at, except, write) })
}

// eachChunk splits a range into chunks, and calls f for each one through withChunk.
func (m *Mirror) eachChunk(offset, length uint64, f func(buffer []byte, at uint64) error) (err error) {
	for end := offset + length; offset < end && err == nil; offset += maxChunk {
		err = m.withChunk(offset, min(end-offset, maxChunk), func(buffer []byte) error { return f(buffer, offset) })
	}
	return err
}

// withChunk locks a range, and calls f with a buffer of its size. Guests' writes to the range wait meanwhile. It
// leaves out what lies beyond the mirror's size by then.
func (m *Mirror) withChunk(offset, n uint64, f func(buffer []byte) error) error {
	lock := m.locks.enqueue(offset, n)
	lock.wait()
	defer m.locks.unlock(lock)
	size := m.Size()
	if offset >= size {
		return nil
	}
	n = min(n, size-offset)
	m.buffers.take(n)
	defer m.buffers.give(n)
	b := layer.NewBuffer(n)
	defer b.Free()
	return f(b.Bytes)
}

// copySectors copies a locked range through a buffer of its length. After a medium error it halves the
// range until it has found the bad sectors.
func (m *Mirror) copySectors(buffer []byte, offset uint64, except *Leg, write writer) error {
	n, sector := uint64(len(buffer)), uint64(m.c.Sector)
	r := block.Request{Op: block.Write, Offset: offset, Length: n, Pieces: [][]byte{buffer}}
	from, err := m.readAny(buffer, offset, except)
	if err == nil && except == nil && m.improve(buffer, offset) {
		from = nil // the buffer now mixes blocks of several legs
	}
	switch unused := m.policy.Load().Unused; {
	case err == nil && m.bad.within(offset, n) != nil:
		return m.restore(r, from)
	case err == nil:
		return write(r, from)
	case !errors.Is(err, block.ErrMedium) || except != nil:
		return err
	case unused != nil && unused(offset, n):
		return nil
	case n <= sector:
		return m.skipSector(offset, err)
	}
	half := n / sector / 2 * sector
	if err := m.copySectors(buffer[:half], offset, except, write); err != nil {
		return err
	}
	return m.copySectors(buffer[half:], offset+half, except, write)
}

// Probe fails unless a current leg can read the first sector or the last. It does not look at their content.
func (m *Mirror) Probe() error {
	sector := make([]byte, m.c.Sector)
	_, err := m.readAny(sector, 0, nil)
	if errors.Is(err, block.ErrMedium) {
		_, err = m.readAny(sector, m.Size()-uint64(len(sector)), nil)
	}
	return err
}

// readAny reads a range from the nearest current leg that can, other than except.
func (m *Mirror) readAny(buffer []byte, offset uint64, except *Leg) (from *Leg, err error) {
	for tried := []*Leg{except}; ; {
		from, none := m.source(offset, uint64(len(buffer)), tried)
		if from == nil {
			return nil, cmp.Or(err, none)
		}
		next := block.ReadAt(from.Data, buffer, offset)
		if next == nil {
			return from, nil
		}
		tried, err = append(tried, from), readError(err, next)
	}
}

// restore writes a locked range to the legs that lack it. It serves for damaged blocks, and for bad sectors that have
// turned out to be readable.
func (m *Mirror) restore(r block.Request, from *Leg) error {
	if err := m.bitmap.mark(m.regions(r.Offset, r.Length)); err != nil { // for the legs that are out
		return err
	}
	if err := m.writeAll(r, dataOf, from); err != nil {
		return err
	}
	return m.rewritten(r.Offset, r.Length)
}

// repair rewrites a range that a leg cannot read, which lets its disk remap the sectors.
func (m *Mirror) repair(l *Leg, offset, length uint64, cause error) {
	if m.c.Repair(l, &DamageError{Offset: offset, Unreadable: 1, Err: cause}) {
		_ = m.copyRange(offset, length, l, m.writerTo(l)) // the next read tries again
	}
}

// writerTo returns a writer that writes to one leg alone.
func (m *Mirror) writerTo(l *Leg) writer {
	return func(r block.Request, _ *Leg) error { return m.writeOne(l, r, dataOf) }
}
