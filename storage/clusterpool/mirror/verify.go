package mirror

import (
	"cmp"
	"errors"
	"slices"

	"ringo/storage/block"
	"ringo/storage/burst"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/layer"
)

// wholeBlocks rounds a range outwards to whole blocks.
func wholeBlocks(offset, length uint64) (start, end uint64) {
	return offset &^ (checksum.Block - 1), (offset + length + checksum.Block - 1) &^ (checksum.Block - 1)
}

func (j *job) isAligned() bool { return (j.offset|j.length)%checksum.Block == 0 }

// needsVerifying reports whether a range contains any data, which is verified, and whether it contains any metadata.
func (m *Mirror) needsVerifying(offset, length uint64) (data, metadata bool) {
	if m.c.Judge == nil {
		return true, false
	}
	start, end := m.c.Judge.Next(offset)
	return offset < start || offset+length > end, offset+length > start
}

// beginVerified starts a read that is verified when it completes. The fast path reads straight into the request's
// pieces. If the page with the checksums is not cached, it is read at the same time, from another leg if one is as
// near.
func (j *job) beginVerified(queue int, plain bool) {
	m := j.mirror
	if !plain || !j.isAligned() || j.length > maxVerified || m.unverified.count.Load() > 0 {
		j.readPrivately(false)
		return
	}
	j.want = slices.Grow(j.want[:0], int(j.length/checksum.Block))[:j.length/checksum.Block]
	miss, cached := j.sums.table.Lookup(j.offset/checksum.Block, j.want)
	if !cached && !miss.Single {
		j.readPrivately(false)
		return
	}
	j.left.Store(1)
	if !cached {
		j.miss, j.page = miss, checksum.NewPage()
		j.piece[0], j.pageSelf[0] = j.page[:], &j.pageRead
		j.pageRead = block.Request{Op: block.Read, Offset: miss.Offset, Length: checksum.PageSize, Pieces: j.piece[:], Done: j}
		j.left.Store(2)
		m.beside(j.leg).Sums.Submit(queue, j.pageSelf[:])
	}
	j.leg.Data.Submit(queue, j.self[:])
}

// maxVerified is the longest read that takes the fast path, on which the completing goroutine verifies it.
const maxVerified = 4 << 20

// beside returns another current leg that is at least as near as l. If there is none, it returns l.
func (m *Mirror) beside(l *Leg) *Leg {
	legs := m.legs.Load()
	for _, o := range legs.all[:legs.current] {
		if o != l && o.Distance() <= l.Distance() {
			return o
		}
	}
	return l
}

// verify completes a read whose data and checksums have arrived. A mismatch proves nothing yet, since the guest may
// have changed its buffer or written to the range. So the read is repeated into the mirror's own buffers.
func (j *job) verify(b *burst.Burst) {
	first, ok := j.offset/checksum.Block, true
	if j.page != nil {
		if ok = j.pageRead.Err == nil; ok {
			ok = j.sums.table.LookupWith(first, j.want, j.miss, j.page)
		} else {
			checksum.FreePage(j.page)
		}
		j.page = nil
	}
	if ok && j.read.Err == nil && j.sums.table.Matches(first, j.read.Pieces, j.want, j.sums.complete.Load()) {
		j.end(nil, b)
		return
	}
	j.readPrivately(errors.Is(j.read.Err, block.ErrMedium))
}

// readPrivately serves a read from buffers of the mirror, so that an abort need not wait for it.
func (j *job) readPrivately(damaged bool) {
	m := j.mirror
	m.mu.Lock()
	aborted := j.aborted
	j.private = true
	m.mu.Unlock()
	if aborted {
		j.end(block.ErrAborted, nil)
		return
	}
	go func() {
		var err error
		start, end := wholeBlocks(j.offset, j.length)
		for ; start < end && err == nil; start += maxChunk {
			err = m.withChunk(start, min(end-start, maxChunk), func(buffer []byte) error {
				if err := m.readSound(j.sums, buffer, start, damaged); err != nil {
					return err
				}
				return j.fill(buffer, start)
			})
		}
		j.end(err, nil)
	}()
}

// fill copies the part of a buffer that the request has asked for into its pieces, unless the request was aborted.
func (j *job) fill(buffer []byte, offset uint64) error {
	j.copying.Lock()
	defer j.copying.Unlock()
	if j.request == nil {
		return block.ErrAborted
	}
	from, to := max(offset, j.offset), min(offset+uint64(len(buffer)), j.offset+j.length)
	data := buffer[from-offset : to-offset]
	for _, p := range layer.Slice(nil, j.request.Pieces, from-j.offset, to-from) {
		data = data[copy(p, data):]
	}
	return nil
}

// readSound reads a locked range of whole blocks. It fails unless each block matches its checksum or needs none yet.
// damaged says that the nearest leg has just failed to read the range, so all legs are read at once.
func (m *Mirror) readSound(c *checksums, buffer []byte, offset uint64, damaged bool) error {
	if !damaged {
		if sound, err := m.readNearest(c, buffer, offset, c.complete.Load()); sound || err != nil {
			return err
		}
	}
	r := reconciliation{Mirror: m, sums: c, buffer: buffer, offset: offset}
	if err := r.run(); err != nil {
		return err
	}
	return r.failure
}

// readNearest reads a locked range of whole blocks from the nearest leg that answers. It reports whether the data
// matches its checksums. If not, the caller has to reconcile the legs.
func (m *Mirror) readNearest(c *checksums, buffer []byte, offset uint64, strict bool) (sound bool, err error) {
	n := uint64(len(buffer))
	if m.isUnequal(offset, n) || m.bad.within(offset, n) != nil {
		return false, nil
	}
	want := make([]checksum.Sum, n/checksum.Block)
	if err := m.expected(c, offset, want, false); err != nil {
		return false, err
	}
	for tried := []*Leg(nil); ; {
		l := m.nearest(tried)
		switch {
		case l == nil && errors.Is(err, block.ErrAborted): // by Recall
			tried, err = nil, nil
			continue
		case l == nil:
			return false, cmp.Or(err, errNoLeg)
		}
		if err = block.ReadAt(l.Data, buffer, offset); err == nil || errors.Is(err, block.ErrMedium) {
			return err == nil && c.table.Matches(offset/checksum.Block, [][]byte{buffer}, want, strict), nil
		}
		tried = append(tried, l)
	}
}

// copyVerified reads a locked range, verifies it, and passes it to write. A block without a sound copy is copied as it
// is, and so fails its checksum on each leg. A range with unreadable sectors is left to copySectors.
func (m *Mirror) copyVerified(c *checksums, buffer []byte, offset uint64, write writer) error {
	n := uint64(len(buffer))
	sound, err := m.readNearest(c, buffer, offset, false)
	if err != nil {
		return err
	}
	if !sound {
		r := m.newBackground(c, buffer, offset)
		if err := r.run(); err != nil {
			return err
		}
		if r.unreadable || m.bad.within(offset, n) != nil {
			return m.copySectors(buffer, offset, nil, write)
		}
	}
	m.improve(buffer, offset)
	return write(block.Request{Op: block.Write, Offset: offset, Length: n, Pieces: [][]byte{buffer}}, nil)
}

// newBackground returns a reconciliation for a range that may have unused blocks. If the mirror cannot tell
// which, it reports no damage.
func (m *Mirror) newBackground(c *checksums, buffer []byte, offset uint64) *reconciliation {
	holds := m.policy.Load().Holds
	if holds == nil {
		holds = func(uint64) bool { return false }
	}
	return &reconciliation{Mirror: m, sums: c, buffer: buffer, offset: offset, holds: holds}
}

// recoverRange equalizes a range after a crash, and computes its checksums again. Where the legs differ, a copy that
// matches the stored checksum wins.
func (m *Mirror) recoverRange(c *checksums, offset, length uint64) error {
	return m.eachChunk(offset, length, func(buffer []byte, at uint64) error {
		if err := m.makeRoom(c); err != nil {
			return err
		}
		r := m.newBackground(c, buffer, at)
		if err := r.run(); err != nil || !r.unreadable || len(m.legs.Load().all) == 1 {
			return err
		}
		return m.copySectors(buffer, at, nil, m.writeOthers)
	})
}

// makeRoom stores one segment if the checksums in memory have reached their limit.
func (m *Mirror) makeRoom(c *checksums) error {
	if !c.table.Full() {
		return nil
	}
	return m.StoreSomeChecksums(1)
}

// Scrub reads a range of whole blocks from all legs, repairs damaged copies, and computes missing checksums. holds
// reports whether a block is in use. The mirror must be tracking writes, unless it has one leg and no checksums.
func (m *Mirror) Scrub(offset, length uint64, holds func(offset uint64) bool) (f Findings, err error) {
	c := m.checksums.Load()
	err = m.eachChunk(offset, length, func(buffer []byte, at uint64) error {
		if c != nil {
			if err := m.makeRoom(c); err != nil {
				return err
			}
		}
		r := reconciliation{Mirror: m, sums: c, buffer: buffer, offset: at, holds: holds}
		err := r.run()
		f.Add(r.Findings)
		return err
	})
	return f, err
}

// ScrubChecksums compares the legs' copies of the segment that covers an offset. If they differ, the next store repairs
// them. It returns the first offset that the following segment covers.
func (m *Mirror) ScrubChecksums(offset uint64) (next uint64, err error) {
	number := offset / checksum.SegmentData
	if c := m.checksums.Load(); c != nil {
		err = c.withSegment(number, func(s *checksum.Segment) error { return m.readSegment(c, number, s, true) })
	}
	return (number + 1) * checksum.SegmentData, err
}

// SkipMarked turns verification off for the regions that were being written. A reader of a stale leg needs that, since the leg's
// checksums may be older than its data there.
func (m *Mirror) SkipMarked() error {
	if err := m.bitmap.load(m.Size()); err != nil {
		return err
	}
	m.eachActive(m.Size(), m.unverified.addRegion)
	return nil
}
