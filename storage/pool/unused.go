package pool

import "slices"

// Unused reports whether a range of an elastic pool's disk holds nothing, so that a copy of the disk may leave
// it out: free extents, the missing granules of partial ones, and blocks of heads outside the journal. Whoever
// takes any of these writes it before it is read.
//
// A commit in flight is not known yet. So of a head only one block at a time counts, which the caller has just
// failed to read, and which therefore was not just written.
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

// holdsMetadata reports whether a block of a head is in use. The caller holds metadata.mu.
func (p *Pool) holdsMetadata(offset uint64) bool {
	area, n, ok := p.blockAt(offset)
	return slices.Contains(superblocks[:], offset) || ok && area == p.grower.journalArea && n < p.grower.journalEnd
}

// holdsData reports whether one of an extent's granules is in use, or may be being filled. The caller holds
// metadata.mu.
func (p *Pool) holdsData(extent uint32, mask uint64) bool {
	s := p.meta.state
	return extent < s.all.end() && s.all.has(extent) && (mask&^s.partials.get(extent).missing != 0 || p.merger.filling.Busy(uint64(extent)))
}
