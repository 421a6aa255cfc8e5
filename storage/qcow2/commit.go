package qcow2

import (
	"encoding/binary"

	"ringo/storage/block"
)

// commit makes all writes and changes stable, in the order that doc.go describes. After an error
// the next commit repeats all steps.
func (m *Image) commit() error {
	if !m.changed.Load() {
		if err := block.Sync(m.below); err != nil {
			return err
		}
		return m.releaseFreed() // left over from an error
	}
	for _, step := range []func() error{m.writeNew, m.writeRefTable, m.writeEntries} {
		if err := step(); err != nil {
			return err
		}
	}
	for _, s := range m.cached {
		s.cached.Load().clean()
	}
	m.refs.from, m.refs.to, m.refs.moved = len(m.refs.table), 0, false
	m.changed.Store(false)
	return m.releaseFreed()
}

// releaseFreed frees the clusters that no stable table names any more.
func (m *Image) releaseFreed() error {
	if len(m.freed) == 0 {
		return nil
	}
	m.gate.Wait() // requests may still use them
	for len(m.freed) > 0 {
		if err := m.release(m.freed[len(m.freed)-1]); err != nil {
			return err
		}
		m.freed = m.freed[:len(m.freed)-1]
	}
	m.freed = nil
	return nil
}

// writeRefcounts writes the dirty refcount blocks and flushes. Refcounts that only fell need no
// more.
func (m *Image) writeRefcounts() error {
	for _, b := range m.refs.blocks {
		if b.dirty {
			if err := block.WriteAt(m.below, b.data, b.place); err != nil {
				return err
			}
			b.dirty = false
		}
	}
	return block.Sync(m.below)
}

// writeNew writes the L2 tables that are not referenced yet, and the refcounts.
func (m *Image) writeNew() error {
	for _, s := range m.cached {
		if t := s.cached.Load(); t.fresh {
			if err := m.writeWords(t.place, 0, len(t.entries), func(i int) uint64 { return t.entries[i].Load() }); err != nil {
				return err
			}
		}
	}
	return m.writeRefcounts()
}

// writeRefTable names new refcount blocks.
func (m *Image) writeRefTable() error {
	if m.refs.from >= m.refs.to {
		return nil
	}
	err := m.writeWords(m.RefcountOffset, m.refs.from, m.refs.to, func(i int) uint64 {
		if i >= len(m.refs.table) {
			return 0
		}
		return m.refs.table[i]
	})
	if err == nil {
		err = block.Sync(m.below)
	}
	if err == nil && m.refs.moved {
		err = m.writeHeader()
	}
	return err
}

// writeEntries changes L2 tables that are in use, and names new ones.
func (m *Image) writeEntries() error {
	for i := range m.slots {
		s := &m.slots[i]
		t := s.cached.Load()
		switch {
		case t == nil || !t.dirty():
			continue
		case !t.fresh:
			if err := m.writeWords(t.place, t.from, t.to, func(i int) uint64 { return t.entries[i].Load() }); err != nil {
				return err
			}
			continue
		}
		s.entry.Store(t.place | flagCopied)
		err := m.writeWords(m.L1Offset, i, i+1, func(i int) uint64 {
			if i >= len(m.slots) {
				return 0
			}
			return m.slots[i].entry.Load()
		})
		if err != nil {
			return err
		}
	}
	return block.Sync(m.below)
}

// writeWords writes the entries [from, to) of a table, with those that share
// their sectors.
func (m *Image) writeWords(table uint64, from, to int, word func(int) uint64) error {
	unit := int(m.below.Info().Sector) / 8
	from, to = from/unit*unit, (to+unit-1)/unit*unit
	b := make([]byte, 8*(to-from))
	for i := range to - from {
		binary.BigEndian.PutUint64(b[8*i:], word(from+i))
	}
	return block.WriteAt(m.below, b, table+8*uint64(from))
}
