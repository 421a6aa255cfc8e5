package qcow2

import (
	"encoding/binary"
	"fmt"

	"ringo/storage/block"
)

// grow makes a refcount table for all of the disk, where the old one is for
// less. It lies in the first clusters that the old one did not count.
func (m *Image) grow() error {
	per, words, old := m.perBlock(), m.cluster()/8, uint64(len(m.refs.table))
	all := m.disk / m.cluster()
	blocks := (all + per - 1) / per
	size := min((blocks+words-1)/words, per-1, maxTableBytes/m.cluster())
	if size*words <= old || old*per+size >= all {
		return fmt.Errorf("qcow2 image: %w", block.ErrNoSpace)
	}
	table := make([]uint64, size*words)
	copy(table, m.refs.table)
	m.refs.table, m.refs.from, m.refs.to = table, 0, len(table)
	b := m.addBlock(old)
	for n := range size {
		b.put(n, m.RefcountOrder, 1)
	}
	for i := range uint64(m.RefcountClusters) {
		m.freed = append(m.freed, m.RefcountOffset+i*m.cluster())
	}
	m.RefcountOffset, m.RefcountClusters = old*per*m.cluster(), uint32(size)
	m.refs.moved, m.refs.next = true, old*per
	return m.placeRefBlock(old, b)
}

// writeHeader writes the mutable fields of the header.
func (m *Image) writeHeader() error {
	first := make([]byte, max(512, m.below.Info().Sector))
	if err := block.ReadAt(m.below, first, 0); err != nil {
		return err
	}
	binary.BigEndian.PutUint64(first[atRefcounts:], m.RefcountOffset)
	binary.BigEndian.PutUint32(first[atRefcounts+8:], m.RefcountClusters)
	if m.Version >= 3 {
		binary.BigEndian.PutUint64(first[atIncompatible:], m.Incompatible)
		binary.BigEndian.PutUint64(first[atAutoclear:], m.Autoclear)
	}
	if err := block.WriteAt(m.below, first, 0); err != nil {
		return err
	}
	return block.Sync(m.below)
}
