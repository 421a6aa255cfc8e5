package qcow2

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"ringo/storage/block"
)

// Bits of L1 and L2 entries.
const (
	flagCopied     = 1 << 63 // the cluster has this one user, so it can be written
	flagCompressed = 1 << 62
	flagZero       = 1 // version 3
	offsetMask     = 0x00ff_ffff_ffff_fe00
)

// table is an L2 table: where the clusters of a part of the disk lie.
type table struct {
	entries []atomic.Uint64
	used    atomic.Bool // since the last look

	// Only the worker uses the remaining fields.
	place    uint64
	fresh    bool // the L1 table does not name it yet
	from, to int  // entries that the disk does not have
}

// slot is an entry of the L1 table.
type slot struct {
	entry  atomic.Uint64
	cached atomic.Pointer[table]
}

// readL1 reads the L1 table.
func (m *Image) readL1() error {
	m.slots = make([]slot, m.L1Size)
	b, err := m.readMeta(m.L1Offset, uint64(m.L1Size)*8)
	if err != nil {
		return fmt.Errorf("L1 table: %w", err)
	}
	for i := range m.slots {
		m.slots[i].entry.Store(binary.BigEndian.Uint64(b[8*i:]))
	}
	return nil
}

// readMeta reads bytes that need not fill sectors.
func (m *Image) readMeta(at, n uint64) ([]byte, error) {
	unit := uint64(m.below.Info().Sector)
	b := make([]byte, (n+unit-1)/unit*unit)
	return b[:n], block.ReadAt(m.below, b, at)
}

// validEntry says whether an entry names a whole cluster of the disk.
func (m *Image) validEntry(entry uint64) bool {
	at := entry & offsetMask
	return at%m.cluster() == 0 && at < m.disk && m.cluster() <= m.disk-at
}

// load returns the L2 table for a byte of the disk, nil if there is none.
func (m *Image) load(at uint64) (*table, error) {
	s := &m.slots[at/m.covered]
	if t := s.cached.Load(); t != nil {
		t.used.Store(true)
		return t, nil
	}
	entry := s.entry.Load()
	if entry&offsetMask == 0 {
		return nil, nil
	}
	if !m.validEntry(entry) {
		return nil, fmt.Errorf("%w: L1 entry %#x", ErrCorrupt, entry)
	}
	b, err := m.readMeta(entry&offsetMask, m.cluster())
	if err != nil {
		return nil, fmt.Errorf("L2 table: %w", err)
	}
	t := m.newTable(entry & offsetMask)
	for i := range t.entries {
		t.entries[i].Store(binary.BigEndian.Uint64(b[8*i:]))
	}
	s.cached.Store(t)
	m.cached = append(m.cached, s)
	return t, nil
}

func (m *Image) newTable(place uint64) *table {
	t := &table{entries: make([]atomic.Uint64, m.cluster()/8), place: place}
	t.clean()
	t.used.Store(true)
	return t
}

func (t *table) clean() { t.from, t.to, t.fresh = len(t.entries), 0, false }

func (t *table) dirty() bool { return t.fresh || t.from < t.to }

// writableTable returns an L2 table that can be written, and makes it if need be.
func (m *Image) writableTable(at uint64) (*table, error) {
	t, err := m.load(at)
	s := &m.slots[at/m.covered]
	if err != nil || t != nil && (t.fresh || s.entry.Load()&flagCopied != 0) {
		return t, err
	}
	place, err := m.alloc()
	if err != nil {
		return nil, err
	}
	if t == nil {
		t = m.newTable(place)
		m.cached = append(m.cached, s)
	} else { // the old one is shared
		m.freed = append(m.freed, t.place)
	}
	m.changed.Store(true)
	t.place, t.fresh = place, true
	s.cached.Store(t)
	return t, nil
}

// set changes an entry. The old entry's clusters are free after the next commit.
func (m *Image) set(t *table, i int, entry uint64) {
	old := t.entries[i].Load()
	if old == entry {
		return
	}
	m.changed.Store(true)
	t.entries[i].Store(entry)
	t.from, t.to = min(t.from, i), max(t.to, i+1)
	if old&flagCompressed != 0 {
		at, size := m.compressed(old)
		for c := at / m.cluster(); c <= (at+size-1)/m.cluster(); c++ {
			m.freed = append(m.freed, c*m.cluster())
		}
	} else if old&offsetMask != 0 && old&offsetMask != entry&offsetMask {
		m.freed = append(m.freed, old&offsetMask)
	}
}

// trimCaches commits if many clusters wait to be freed, and evicts tables if there are many. The
// worker has no request in progress.
func (m *Image) trimCaches() error {
	if len(m.cached) <= m.maxCached && len(m.freed) < maxFreed {
		return nil
	}
	if err := m.commit(); err != nil || len(m.cached) <= m.maxCached {
		return err
	}
	for round := 0; len(m.cached) > m.maxCached/2 && round < 2; round++ {
		kept := m.cached[:0]
		for _, s := range m.cached {
			if s.cached.Load().used.Swap(false) {
				kept = append(kept, s)
			} else {
				s.cached.Store(nil)
			}
		}
		clear(m.cached[len(kept):])
		m.cached = kept
	}
	return nil
}
