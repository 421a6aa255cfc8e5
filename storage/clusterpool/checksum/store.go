package checksum

import "slices"

// Full reports whether the pending updates have reached their memory limit. A segment must then be stored before the
// next write.
func (t *Table) Full() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.dirty > 0 && uint64(t.pending) > t.covered*pendingBytes
}

// Dirty counts the segments that have to be stored.
func (t *Table) Dirty() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.dirty
}

// IsDirty reports whether a segment has to be stored.
func (t *Table) IsDirty(number uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.segment(number).dirty
}

// NextDirty returns up to n dirty segments. It goes round the volume, so each segment collects updates for as long as
// possible.
func (t *Table) NextDirty(n int) (numbers []uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for n = min(n, t.dirty); len(numbers) < n; {
		t.cursor = (t.cursor + 1) % len(t.segments)
		if s := t.segments[t.cursor]; s != nil && s.dirty {
			numbers = append(numbers, uint64(t.cursor))
		}
	}
	return numbers
}

// EachPending calls f with the offset of each block whose checksum is not stored. f must not use the table.
func (t *Table) EachPending(f func(offset uint64)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for number, s := range t.segments {
		for page := 0; s != nil && s.dirty && page < pagesPerSegment; page++ {
			for _, u := range s.updates[page] {
				f((uint64(number)*perSegment + uint64(page)*perPage + uint64(u.n)) * Block)
			}
		}
	}
}

// Seal applies the pending updates to the stored content of a segment, and gives it the next generation. It returns the
// offset of a block that the segment covers: an updated one, if there is any.
func (t *Table) Seal(number uint64, content *Segment) (offset uint64) {
	offset = number * SegmentData
	t.mu.Lock()
	s := t.segment(number)
	for page, list := range s.updates {
		for _, u := range list {
			content.page(page).set(u.n, u.sum)
			block := page*perPage + int(u.n)
			s.changed.add(block / perSector)
			offset = (number*perSegment + uint64(block)) * Block
		}
	}
	s.newest++
	generation := s.newest
	t.mu.Unlock()
	t.seal(number, content, generation)
	return offset
}

// Forget drops the pending updates of a segment that lies beyond the end of the volume.
func (t *Table) Forget(number uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.segment(number)
	for page, list := range s.updates {
		t.pending, s.updates[page] = t.pending-cap(list)*updateBytes, nil
	}
	t.setDirty(s, false)
}

// Stored tells the table that all legs have the content that Seal has made. Updates that came later stay pending.
func (t *Table) Stored(number uint64, content *Segment) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s, dirty := t.segment(number), false
	for page, list := range s.updates {
		if list = slices.DeleteFunc(list, func(u update) bool { return content.page(page).get(u.n) == u.sum }); len(list) == 0 {
			t.pending, list = t.pending-cap(list)*updateBytes, nil
		}
		s.updates[page], dirty = list, dirty || list != nil
	}
	s.oldest, s.blank = s.newest, false
	t.setDirty(s, dirty)
	s.refresh(content)
}
