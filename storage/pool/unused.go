package pool

import "slices"

// Unused reports whether a range of an elastic pool's disk holds nothing, so that a copy of the disk may skip it. That
// is true of free extents, the missing granules of partial extents, and the blocks of a group's head outside the
// journal. All of these are written before they are next read.
//
// A commit in flight may be writing head blocks that still look unused. So within a head Unused answers only for a
// single block. The caller asks about a block that it has just failed to read, which therefore was not just written.
func (p *Pool) Unused(offset, length uint64) bool {
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	for at, end := offset, offset+length; at < end; {
		e := p.extentsIn(at)
		next := min(p.at(e)+p.extent, end)
		if at < p.at(e) {
			if next = at - at%unit + unit; length > unit || p.holdsMetadata(next-unit) {
				return false
			}
		} else if p.holdsData(e, p.granuleMask(at-p.at(e), next-at)) {
			return false
		}
		at = next
	}
	return true
}

// Holds reports whether the 4096-byte block at an offset has certainly been written for its present use. While a block
// is written for the first time, both Holds and Unused return false.
func (p *Pool) Holds(offset uint64) bool {
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	s, e := p.meta.state, p.extentsIn(offset)
	if offset < p.at(e) {
		return p.holdsMetadata(offset)
	}
	if int(e/64) >= len(s.all.taken) || !s.all.has(e) || e-p.trimmer.first < p.trimmer.busy || slices.Contains(s.unmapped, e) || s.replaced[e] {
		return false
	}
	return p.granuleMask(offset-p.at(e), unit)&s.partials.get(e).missing == 0
}

// holdsMetadata reports whether a block of a head is in use. The caller holds metadata.mu.
func (p *Pool) holdsMetadata(offset uint64) bool {
	area, n, ok := p.blockAt(offset)
	return slices.Contains(superblocks[:], offset) || ok && area == p.grower.journalArea && n < p.grower.journalEnd
}

// holdsData reports whether one of an extent's granules is in use, or may be being filled. The caller holds
// metadata.mu.
func (p *Pool) holdsData(extent uint32, mask uint64) bool {
	s := p.meta.state
	return int(extent/64) < len(s.all.taken) && s.all.has(extent) && (mask&^s.partials.get(extent).missing != 0 || p.merger.filling.Busy(uint64(extent)))
}
