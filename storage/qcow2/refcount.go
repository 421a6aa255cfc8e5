package qcow2

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"ringo/storage/block"
)

// refcounts say how many users each cluster has. Blocks of them are read when
// they are needed and stay in memory until there are many.
type refcounts struct {
	table    []uint64 // where each block lies; 0: all of its clusters are free
	blocks   map[uint64]*refBlock
	from, to int    // entries of the table that the disk does not have
	next     uint64 // the cluster to look at first
	moved    bool   // the header names an older table
	full     bool   // no cluster was free, and none was released since
}

type refBlock struct {
	data  []byte
	place uint64
	dirty bool
}

// loadRefs reads the refcount table.
func (m *Image) loadRefs() error {
	b, err := m.readMeta(m.RefcountOffset, uint64(m.RefcountClusters)*m.cluster())
	if err != nil {
		return fmt.Errorf("refcount table: %w", err)
	}
	m.refs = refcounts{table: make([]uint64, len(b)/8), blocks: map[uint64]*refBlock{}, from: len(b) / 8}
	for i := range m.refs.table {
		m.refs.table[i] = binary.BigEndian.Uint64(b[8*i:])
	}
	return nil
}

// perBlock is how many clusters a block counts for.
func (m *Image) perBlock() uint64 { return m.cluster() * 8 >> m.RefcountOrder }

// clusters is how many can be used.
func (m *Image) clusters() uint64 {
	return min(m.disk/m.cluster(), uint64(len(m.refs.table))*m.perBlock())
}

// refBlock returns a block. Where there is none, it is nil.
func (m *Image) refBlock(i uint64) (*refBlock, error) {
	if b := m.refs.blocks[i]; b != nil {
		return b, nil
	}
	if err := m.evictBlocks(); err != nil {
		return nil, err
	}
	place := m.refs.table[i]
	if place == 0 {
		return nil, nil
	}
	if place&^offsetMask != 0 || !m.validEntry(place) {
		return nil, fmt.Errorf("%w: refcount block %d is at %#x", ErrCorrupt, i, place)
	}
	data, err := m.readMeta(place, m.cluster())
	if err != nil {
		return nil, fmt.Errorf("refcount block: %w", err)
	}
	b := &refBlock{data: data, place: place}
	m.refs.blocks[i] = b
	return b, nil
}

// evictBlocks empties a full cache. Refcounts may reach the disk at any time: one rises before
// anything names its cluster, and falls only when nothing stable does.
func (m *Image) evictBlocks() error {
	if len(m.refs.blocks) < m.maxCached {
		return nil
	}
	for _, i := range slices.Sorted(maps.Keys(m.refs.blocks)) {
		if b := m.refs.blocks[i]; b.dirty && b.place != 0 {
			if err := block.WriteAt(m.below, b.data, b.place); err != nil {
				return err
			}
		}
		delete(m.refs.blocks, i)
	}
	return nil
}

// addBlock makes a block that has no place yet.
func (m *Image) addBlock(i uint64) *refBlock {
	b := &refBlock{data: make([]byte, m.cluster()), dirty: true}
	m.refs.blocks[i] = b
	return b
}

// placeRefBlock puts a new refcount block into a cluster that the block itself covers.
func (m *Image) placeRefBlock(i uint64, b *refBlock) error {
	for n := range min(m.perBlock(), m.clusters()-i*m.perBlock()) {
		if b.get(n, m.RefcountOrder) == 0 {
			b.put(n, m.RefcountOrder, 1)
			b.place = (i*m.perBlock() + n) * m.cluster()
			m.refs.table[i] = b.place
			m.refs.from, m.refs.to = min(m.refs.from, int(i)), max(m.refs.to, int(i)+1)
			m.changed.Store(true)
			return nil
		}
	}
	return fmt.Errorf("%w: no room for refcount block %d", block.ErrNoSpace, i)
}

// get reads a refcount of 2^order bits. Small ones begin at the lowest bit of a
// byte, large ones are big-endian.
func (b *refBlock) get(n uint64, order uint32) uint64 {
	if order < 3 {
		bit := n << order
		return uint64(b.data[bit/8]) >> (bit % 8) & (1<<(1<<order) - 1)
	}
	v := uint64(0)
	for _, c := range b.data[n<<(order-3):][:1<<(order-3)] {
		v = v<<8 | uint64(c)
	}
	return v
}

func (b *refBlock) put(n uint64, order uint32, v uint64) {
	b.dirty = true
	if order < 3 {
		bit := n << order
		mask := byte(1<<(1<<order)-1) << (bit % 8)
		b.data[bit/8] = b.data[bit/8]&^mask | byte(v<<(bit%8))
		return
	}
	field := b.data[n<<(order-3):][:1<<(order-3)]
	for i := range field {
		field[len(field)-1-i] = byte(v >> (8 * i))
	}
}

// alloc returns a free cluster. If there is none, it commits the pending frees, or else grows the
// refcount table.
func (m *Image) alloc() (uint64, error) {
	for {
		at, err := m.findFree()
		switch {
		case at != 0 || err != nil:
			return at, err
		case len(m.freed) > 0:
			err = m.commit()
		default:
			err = m.grow()
			m.refs.full = err != nil
		}
		if err != nil {
			return 0, err
		}
	}
}

// findFree takes a free cluster, the next behind the last one if it can. It gives 0 if there is
// none.
func (m *Image) findFree() (uint64, error) {
	all, per := m.clusters(), m.perBlock()
	for looked := uint64(0); looked < all+per && !m.refs.full; {
		if m.refs.next >= all {
			m.refs.next = 0
		}
		i := m.refs.next / per
		b, err := m.refBlock(i)
		if err != nil {
			return 0, err
		}
		if b == nil {
			b = m.addBlock(i)
			if err := m.placeRefBlock(i, b); err != nil {
				return 0, err
			}
		}
		for end := min((i+1)*per, all); m.refs.next < end; looked++ {
			c := m.refs.next
			m.refs.next++
			if b.get(c%per, m.RefcountOrder) == 0 {
				if m.reserved(c * m.cluster()) {
					return 0, fmt.Errorf("%w: the cluster at %d is in use but counts as free; qemu-img check -r all may repair it", ErrCorrupt, c*m.cluster())
				}
				b.put(c%per, m.RefcountOrder, 1)
				m.changed.Store(true)
				return c * m.cluster(), nil
			}
		}
	}
	return 0, nil
}

// reserved reports whether an offset is in the header, the L1 table or the refcount table.
func (m *Image) reserved(at uint64) bool {
	in := func(from, size uint64) bool { return at >= from && at-from < size }
	return at == 0 || in(m.L1Offset, uint64(m.L1Size)*8) || in(m.RefcountOffset, uint64(m.RefcountClusters)*m.cluster())
}

// release decrements the refcount of a cluster. One that is 0 already is a fault of the image that
// does no harm here.
func (m *Image) release(at uint64) error {
	c := at / m.cluster()
	if c >= m.clusters() {
		return nil
	}
	b, err := m.refBlock(c / m.perBlock())
	if err != nil || b == nil {
		return err
	}
	n := b.get(c%m.perBlock(), m.RefcountOrder)
	if n == 0 {
		return nil
	}
	b.put(c%m.perBlock(), m.RefcountOrder, n-1)
	if n == 1 {
		m.refs.full = false
		m.refs.next = min(m.refs.next, c)
	}
	return nil
}
