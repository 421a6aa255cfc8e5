package pool

import (
	"fmt"
	"math/bits"

	"ringo/memory/budget"
)

// Changes are the granules in which a snapshot may differ from another one.
type Changes struct {
	extent, granule, size uint64
	all                   uint64   // the granules of an extent
	changed               []uint64 // a bit for each extent
	// granules has, for each leaf, the changed granules of each changed extent. It is nil for a leaf whose extents
	// changed as a whole.
	granules []*[leafSize]uint64
	account  *budget.Account
	charged  uint64
}

// changesPageBytes is the heap of the granules of a leaf.
const changesPageBytes = 8192

// Compare finds the changes from the snapshot base to the snapshot name, and reads no data. A granule
// that both read from the same extent has never been written since, whatever became of their volumes;
// nor has one that changed-block tracking knows to be unwritten. If the sizes differ, all from the last
// extent of the smaller one on counts as changed. The caller closes the result.
//
// name may also be a volume, if nobody writes to it meanwhile.
func (p *Pool) Compare(base, name string) (*Changes, error) {
	p.admin.Lock() // so that neither is deleted, and their epochs stay
	defer p.admin.Unlock()
	var pair [2]*volume
	for i, n := range []string{base, name} {
		p.meta.locked(func() { pair[i] = p.meta.state.byName(n) })
		if pair[i] == nil || pair[i].flags&flagImport != 0 || n == base && pair[i].flags&flagSnapshot == 0 {
			return nil, fmt.Errorf("compare snapshot %q: %w", n, ErrAbsent)
		}
	}
	from, to := pair[0], pair[1]
	all := to.extents(p.extent)
	common := all
	if from.size != to.size {
		common = uint32(min(from.size, to.size) / p.extent)
	}
	c := &Changes{
		extent: p.extent, granule: p.granule(), size: to.size, all: p.allGranules(), account: p.account,
		changed: make([]uint64, (all+63)/64), granules: make([]*[leafSize]uint64, len(to.leaves())),
	}
	c.charged = 8 * uint64(len(c.changed)+len(c.granules))
	c.account.Force(c.charged) // a bit for each extent
	var epochs []*epoch
	p.meta.locked(func() { epochs = p.meta.state.epochsBetween(from, to) })
	for first := uint32(0); first < all; first += leafSize {
		if first+leafSize <= common && from.leaf(first) == to.leaf(first) {
			continue
		}
		var masks [leafSize]uint64
		p.meta.locked(func() { // so that no merge changes a chain meanwhile
			for n := first; n < min(first+leafSize, all); n++ {
				a, b := from.slot(n), to.slot(n)
				if n >= common {
					masks[n-first] = c.all
				} else if a != b {
					masks[n-first] = c.all &^ p.meta.state.partials.common(a, b) & writtenSince(epochs, n, a)
				}
			}
		})
		c.addLeaf(first, &masks)
	}
	return c, nil
}

// common returns the granules that two slots read from the same place.
func (t *partials) common(a, b uint32) (same uint64) {
	t.eachAncestor(a, func(x uint32, throughA uint64) {
		t.eachAncestor(b, func(y uint32, throughB uint64) {
			if x == y || isMark(x) && isMark(y) {
				same |= throughA & throughB
			}
		})
	})
	return same
}

// eachAncestor visits a slot and its parents, each with the granules whose reads get to it.
func (t *partials) eachAncestor(slot uint32, f func(slot uint32, granules uint64)) {
	for granules := ^uint64(0); granules != 0; {
		f(slot, granules)
		if !hasExtent(slot) {
			return
		}
		x := t.get(slot - 1)
		slot, granules = x.parent, granules&x.missing
	}
}

// addLeaf enters the changed granules of a leaf; without memory for them, the whole extents.
func (c *Changes) addLeaf(first uint32, masks *[leafSize]uint64) {
	inPart := false
	for i, mask := range masks {
		n := first + uint32(i)
		if mask != 0 {
			c.changed[n/64] |= 1 << (n % 64)
			inPart = inPart || mask != c.all
		}
	}
	if inPart && c.account.Take(changesPageBytes) {
		c.charged += changesPageBytes
		c.granules[first/leafSize] = new(*masks)
	}
}

// Close frees the memory.
func (c *Changes) Close() error {
	c.account.Give(c.charged)
	c.charged = 0
	return nil
}

// Granule is the unit of the changes, in bytes.
func (c *Changes) Granule() uint64 { return c.granule }

// Next returns the first changed range from at on. After the last one, length is 0.
func (c *Changes) Next(at uint64) (start, length uint64) {
	for start = at; start < c.size; start = c.nextChanged(start/c.extent+1) * c.extent {
		if rest := c.mask(start/c.extent) >> (start % c.extent / c.granule); rest != 0 {
			start = max(start, (start/c.granule+uint64(bits.TrailingZeros64(rest)))*c.granule)
			break
		}
	}
	if start >= c.size {
		return c.size, 0
	}
	end := start / c.granule * c.granule
	for more := true; more && end < c.size; {
		run := bits.TrailingZeros64(^(c.mask(end/c.extent) >> (end % c.extent / c.granule)))
		end += uint64(run) * c.granule
		more = run > 0 && end%c.extent == 0
	}
	return start, min(end, c.size) - start
}

// mask returns the changed granules of an extent.
func (c *Changes) mask(n uint64) uint64 {
	if c.changed[n/64]>>(n%64)&1 == 0 {
		return 0
	}
	if page := c.granules[n/leafSize]; page != nil {
		return page[n%leafSize]
	}
	return c.all
}

// nextChanged returns the first changed extent from n on, or one beyond the snapshot.
func (c *Changes) nextChanged(n uint64) uint64 {
	for ; n/64 < uint64(len(c.changed)); n += 64 - n%64 {
		if rest := c.changed[n/64] >> (n % 64); rest != 0 {
			return n + uint64(bits.TrailingZeros64(rest))
		}
	}
	return n
}
