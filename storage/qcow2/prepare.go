package qcow2

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// prepare makes an image ready to be written.
func (m *Image) prepare() error {
	if err := m.loadRefs(); err != nil {
		return err
	}
	if m.Incompatible&featureDirty != 0 {
		if err := m.recount(); err != nil {
			return err
		}
	}
	if m.Incompatible&featureDirty == 0 && m.Autoclear == 0 {
		return nil
	}
	// Autoclear features, such as bitmaps, become invalid when a writer does not know them.
	m.Incompatible, m.Autoclear = m.Incompatible&^featureDirty, 0
	return m.writeHeader()
}

// maxCounts is for how many clusters recount has memory; with clusters of
// 64 KiB these are 512 GiB.
const maxCounts = 8 << 20

// recount repairs the refcounts of a dirty image: one with lazy refcounts that was not closed.
func (m *Image) recount() error {
	if m.clusters() > maxCounts {
		return fmt.Errorf("%w: it was not closed and is too large to be repaired here; qemu-img check -r all does it", ErrUnsupported)
	}
	bytes := 2*m.clusters() + 8*uint64(len(m.slots))
	if err := m.charge(bytes); err != nil {
		return err
	}
	defer m.refund(bytes)
	counts := make(refCounter, m.clusters())
	counts.add(m, 0, m.cluster())
	counts.add(m, m.L1Offset, uint64(m.L1Size)*8)
	counts.add(m, m.RefcountOffset, uint64(m.RefcountClusters)*m.cluster())
	for _, place := range m.refs.table {
		if place != 0 {
			counts.add(m, place, m.cluster())
		}
	}
	if err := counts.tables(m); err != nil {
		return err
	}
	return m.setRefcounts(counts)
}

// refCounter counts the users of each cluster.
type refCounter []uint16

func (c refCounter) add(m *Image, at, size uint64) {
	for n := at / m.cluster(); size > 0 && n <= (at+size-1)/m.cluster() && n < uint64(len(c)); n++ {
		c[n] = min(c[n], 1<<16-2) + 1
	}
}

// tables counts the L2 tables and their clusters. It reads none twice, and none from a hole, so no
// more than the file holds.
func (c refCounter) tables(m *Image) error {
	places := make([]uint64, 0, len(m.slots))
	for i := range m.slots {
		if entry := m.slots[i].entry.Load(); entry&offsetMask != 0 {
			if !m.validEntry(entry) {
				return fmt.Errorf("%w: L1 entry %#x", ErrCorrupt, entry)
			}
			places = append(places, entry&offsetMask)
		}
	}
	slices.Sort(places)
	data := uint64(0)
	for i, place := range places {
		if i > 0 && place == places[i-1] {
			return fmt.Errorf("%w: its L1 table names the L2 table at %d twice", ErrCorrupt, place)
		}
		c.add(m, place, m.cluster())
		if data < place {
			data, _ = m.below.NextData(place)
		}
		if data >= place+m.cluster() {
			continue
		}
		if err := c.table(m, place); err != nil {
			return err
		}
	}
	return nil
}

// table counts the clusters of an L2 table.
func (c refCounter) table(m *Image, place uint64) error {
	b, err := m.readMeta(place, m.cluster())
	if err != nil {
		return err
	}
	for ; len(b) > 0; b = b[8:] {
		entry := binary.BigEndian.Uint64(b)
		if entry&flagCompressed != 0 {
			at, size := m.compressed(entry)
			c.add(m, at, size)
		} else if entry&offsetMask != 0 {
			c.add(m, entry&offsetMask, m.cluster())
		}
	}
	return nil
}

// setRefcounts enters the counts, and makes the blocks that are missing.
func (m *Image) setRefcounts(counts refCounter) error {
	per := m.perBlock()
	most := uint64(1)<<min(1<<m.RefcountOrder, 16) - 1
	for i := uint64(0); i*per < uint64(len(counts)); i++ {
		part := counts[i*per : min((i+1)*per, uint64(len(counts)))]
		b, err := m.refBlock(i)
		if err != nil {
			return err
		}
		missing := b == nil
		for n, count := range part {
			if uint64(count) > most {
				return fmt.Errorf("%w: the cluster at %d has %d users", ErrCorrupt, (i*per+uint64(n))*m.cluster(), count)
			}
			if b == nil && count != 0 {
				b = m.addBlock(i)
			}
			if b != nil && b.get(uint64(n), m.RefcountOrder) != uint64(count) {
				b.put(uint64(n), m.RefcountOrder, uint64(count))
			}
		}
		if missing && b != nil {
			if err := m.placeRefBlock(i, b); err != nil {
				return err
			}
		}
	}
	m.changed.Store(true)
	return m.commit()
}
