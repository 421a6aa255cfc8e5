package mirror

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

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

func (m *Mirror) eachMarked(size uint64, f func(region uint64)) {
	for region, end := m.regions(0, size); region < end; region++ {
		if m.bitmap.isMarked(region) {
			f(region)
		}
	}
}

// Pace is called before each region that is copied, with its size and the bytes that are left. It may
// wait, and ends the copy by an error.
type Pace func(bytes, left uint64) error

// Resync brings a leg that is attached and not current up to date: the marked regions of a size, or
// all of them. Afterwards it has what the current legs have, and their bitmap.
func (m *Mirror) Resync(l *Leg, size uint64, all bool, pace Pace) error {
	var due []uint64
	for region, end := m.regions(0, size); region < end; region++ {
		if (all || m.bitmap.isMarked(region)) && (region >= l.Inherited/m.c.Region || m.bitmap.wasWritten(region)) {
			due = append(due, region)
		}
	}
	var segments uint64 // segments of checksums below this number are on the leg, or not needed there
	for i, region := range due {
		l.Copied = region * m.c.Region
		if m.bad.count.Load() > 0 { // the next owner may not know of the bad sectors
			l.Copied = 0
		}
		if err := pace(m.c.Region, uint64(len(due)-i)*m.c.Region); err != nil {
			return err
		}
		if err := m.resyncRegion(l, region, size, &segments); err != nil {
			return err
		}
	}
	if err := m.bitmap.rewrite(size); err != nil {
		return err
	}
	if !slices.Contains(m.legs.Load().all, l) {
		return ErrDetached
	}
	return nil
}

func (m *Mirror) resyncRegion(l *Leg, region, size uint64, segments *uint64) error {
	if err := m.equalize(region); err != nil {
		return err
	}
	offset, c := region*m.c.Region, m.checksums.Load()
	length := min(m.c.Region, size-offset)
	if c == nil {
		return m.copyRange(offset, length, nil, l.write)
	}
	for *segments = max(*segments, offset/checksum.SegmentData); *segments*checksum.SegmentData < offset+length; *segments++ {
		if err := m.storeSegment(c, *segments, true); err != nil {
			return err
		}
	}
	return m.eachChunk(offset, length, func(buffer []byte, at uint64) error { return m.copyVerified(c, buffer, at, l.write) })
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

// withChunk locks a range, and calls f with a buffer of its size. Guests' writes to the range wait meanwhile.
func (m *Mirror) withChunk(offset, n uint64, f func(buffer []byte) error) error {
	lock := m.locks.enqueue(offset, n)
	lock.wait()
	defer m.locks.unlock(lock)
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

// equalize makes all legs agree in a region, if they may differ there. No write was answered where
// they do, so the content of any current leg is right. It stays within the mirror's size: the owner may
// free what the legs have beyond that.
func (m *Mirror) equalize(region uint64) error {
	if !m.unequal.overlaps(region, region+1) {
		return nil
	}
	turn := m.equalizing.enqueue(region, 1)
	turn.wait()
	defer m.equalizing.unlock(turn)
	for {
		version, unequal := m.unequal.get(region)
		if !unequal {
			return nil
		}
		offset, size := region*m.c.Region, m.Size()
		if err := m.equalizeRange(offset, min(m.c.Region, size-min(size, offset))); err != nil {
			return err
		}
		m.unequal.remove(region, version)
	}
}

func (m *Mirror) equalizeRange(offset, length uint64) error {
	if c := m.checksums.Load(); c != nil {
		start, end := wholeBlocks(offset, length)
		return m.recoverRange(c, start, end-start)
	}
	return m.copyRange(offset, length, nil, m.writeOthers)
}

// writeOthers is a writer that writes to all legs except from.
func (m *Mirror) writeOthers(r block.Request, from *Leg) error { return m.writeAll(r, dataOf, from) }

func (m *Mirror) isUnequal(offset, length uint64) bool {
	return m.unequal.count.Load() > 0 && m.unequal.overlaps(m.regions(offset, length))
}

// equalizeFor equalizes the regions that a read touches. If a region has a bad sector, it equalizes only the range of
// the read.
func (m *Mirror) equalizeFor(offset, length uint64) error {
	for region, end := m.regions(offset, length); region < end; region++ {
		err := m.equalize(region)
		if _, bad := errors.AsType[*UnreadableError](err); bad {
			return m.equalizeRange(offset, length)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Unequal reports whether current legs may differ where no write is in flight.
func (m *Mirror) Unequal() bool { return m.unequal.count.Load() > 0 }

// Equalize ends that.
func (m *Mirror) Equalize(pace Pace) error {
	due := m.unequal.list()
	for i, region := range due {
		if err := pace(m.c.Region, uint64(len(due)-i)*m.c.Region); err != nil {
			return err
		}
		if err := m.equalize(region); err != nil {
			return err
		}
	}
	return m.StoreChecksums()
}

// repair rewrites a range that a leg cannot read, which lets its disk remap the sectors.
func (m *Mirror) repair(l *Leg, offset, length uint64, cause error) {
	if m.c.Repair(l, &DamageError{Offset: offset, Unreadable: 1, Err: cause}) {
		_ = m.copyRange(offset, length, l, l.write) // the next read tries again
	}
}

// write writes to one leg alone.
func (l *Leg) write(r block.Request, _ *Leg) error {
	r.FUA = true
	return block.Do(l.Data, &r)
}

// regionSet is a set of regions that is empty as a rule.
type regionSet struct {
	count atomic.Int64

	mu       sync.Mutex        // protects the fields below
	versions map[uint64]uint64 // when each was last added
	clock    uint64
}

func (s *regionSet) add(region uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.versions == nil {
		s.versions = map[uint64]uint64{}
	}
	s.clock++
	s.versions[region] = s.clock
	s.count.Store(int64(len(s.versions)))
}

func (s *regionSet) get(region uint64) (version uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	version, ok = s.versions[region]
	return version, ok
}

// remove removes a region, unless it was added again since get.
func (s *regionSet) remove(region, version uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.versions[region] == version {
		delete(s.versions, region)
	}
	s.count.Store(int64(len(s.versions)))
}

func (s *regionSet) overlaps(first, end uint64) bool {
	for ; first < end && s.count.Load() > 0; first++ {
		if _, ok := s.get(first); ok {
			return true
		}
	}
	return false
}

func (s *regionSet) list() []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.versions))
}
