package pool

import (
	"fmt"
	"math/bits"
)

// Changes are the extents in which a snapshot may differ from another one.
type Changes struct {
	extent, size uint64
	changed      []uint64 // a bit for each extent
}

// Compare finds the changes from the snapshot base to the snapshot name, in their maps alone. An
// extent that both name has never been written since, whatever became of their volumes. If the sizes
// differ, all from the last extent of the smaller one on counts as changed.
func (p *Pool) Compare(base, name string) (*Changes, error) {
	p.admin.Lock() // so that neither is deleted
	defer p.admin.Unlock()
	var pair [2]*volume
	for i, n := range []string{base, name} {
		p.meta.locked(func() { pair[i] = p.meta.state.byName(n) })
		if pair[i] == nil || pair[i].flags&(flagSnapshot|flagImport) != flagSnapshot {
			return nil, fmt.Errorf("compare snapshot %q: %w", n, ErrAbsent)
		}
	}
	from, to := pair[0], pair[1]
	all := to.extents(p.extent)
	common := all
	if from.size != to.size {
		common = uint32(min(from.size, to.size) / p.extent)
	}
	c := &Changes{extent: p.extent, size: to.size, changed: make([]uint64, (all+63)/64)}
	for n := uint32(0); n < all; n++ {
		switch {
		case n%leafSize == 0 && n+leafSize <= common && from.leaf(n) == to.leaf(n):
			n += leafSize - 1
		case n >= common || from.slot(n) != to.slot(n):
			c.changed[n/64] |= 1 << (n % 64)
		}
	}
	return c, nil
}

// Extent is the unit of the changes, in bytes.
func (c *Changes) Extent() uint64 { return c.extent }

// Next returns the first changed range from at on. After the last one, length is 0.
func (c *Changes) Next(at uint64) (start, length uint64) {
	first := c.find(at/c.extent, 0)
	if start = max(at, first*c.extent); start >= c.size {
		return c.size, 0
	}
	return start, min(c.find(first, ^uint64(0))*c.extent, c.size) - start
}

// find returns the first extent from n on whose bit differs from those of skip.
func (c *Changes) find(n, skip uint64) uint64 {
	for ; n/64 < uint64(len(c.changed)); n += 64 - n%64 {
		if rest := (c.changed[n/64] ^ skip) >> (n % 64); rest != 0 {
			return n + uint64(bits.TrailingZeros64(rest))
		}
	}
	return n
}
