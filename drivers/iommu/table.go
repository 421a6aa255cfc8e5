package iommu

import (
	"fmt"
	"sync/atomic"

	"ringo/drivers/dma"
)

// format is how an IOMMU writes entries of page tables. All have 512 of 8 bytes in a
// page, with the address in bits 12 to 51.
type format struct {
	read, write uint64
	present     uint64    // of pages
	large       uint64    // of pages of 2 MiB, besides
	table       [6]uint64 // of an entry that points to a table of level 1 to 5
}

const entryAddress = 1<<52 - pageBytes

// entries are some of a table's.
type entries []atomic.Uint64

// tables are the page tables of a domain. They only grow until they are freed: what a device was
// given once, it is given again.
type tables struct {
	mem    dma.Memory
	format *format
	levels int
	root   *node
	// clean writes entries from the processor's caches to memory; nil where the IOMMU
	// looks into those.
	clean func(entries)
}

// node is a table. Its last level has no next ones.
type node struct {
	entries entries
	addr    uint64
	block   dma.Block
	next    []*node
}

func newTables(mem dma.Memory, f *format, levels int, clean func(entries)) (*tables, error) {
	t := &tables{mem: mem, format: f, levels: levels, clean: clean}
	var err error
	t.root, err = t.add(levels)
	return t, err
}

func (t *tables) add(level int) (*node, error) {
	b, err := t.mem.Alloc(pageBytes, 0)
	if err != nil {
		return nil, fmt.Errorf("page tables of the IOMMU: %w", err)
	}
	n := &node{entries: dma.View[atomic.Uint64](b.Bytes), addr: b.Addr, block: b}
	if level > 1 {
		n.next = make([]*node, len(n.entries))
	}
	t.written(n.entries)
	return n, nil
}

func (t *tables) written(e entries) {
	if t.clean != nil {
		t.clean(e)
	}
}

// leaf gives the entries of the pages from an address on, as far as one table has them.
func (t *tables) leaf(at uint64) (entries, error) { return t.at(at, 1) }

// at returns the table of level last that covers an address; see leaf.
func (t *tables) at(at uint64, last int) (entries, error) {
	n := t.root
	for level := t.levels; level > last; level-- {
		i := at >> (12 + 9*(level-1)) & 511
		if n.next[i] == nil {
			below, err := t.add(level - 1)
			if err != nil {
				return nil, err
			}
			n.entries[i].Store(below.addr | t.format.table[level-1])
			t.written(n.entries[i : i+1])
			n.next[i] = below
		}
		n = n.next[i]
	}
	return n.entries[at>>(12+9*(last-1))&511:], nil
}

// mapRange has a device find host's pages at an address, as many as fit into span.
func (t *tables) mapRange(s Span, host uint64, rights uint64) error {
	for at := s.From; at < s.To; {
		e, err := t.leaf(at)
		if err != nil {
			return err
		}
		n := min(uint64(len(e)), (s.To-at)/pageBytes)
		for i := range n {
			e[i].Store(host | rights | t.format.present)
			host += pageBytes
		}
		t.written(e[:n])
		at += n * pageBytes
	}
	return nil
}

const largeBytes = 2 << 20

// mapLarge maps a span, with 2 MiB pages where both addresses are aligned for them. No part of the span may be mapped
// yet.
func (t *tables) mapLarge(s Span, host uint64, rights uint64) error {
	for s.From < s.To {
		n := min(s.To-s.From, largeBytes-s.From%largeBytes)
		if n < largeBytes || host%largeBytes != 0 {
			if err := t.mapRange(Span{s.From, s.From + n}, host, rights); err != nil {
				return err
			}
		} else if e, err := t.at(s.From, 2); err != nil {
			return err
		} else {
			e[0].Store(host | rights | t.format.present | t.format.large)
			t.written(e[:1])
		}
		s.From, host = s.From+n, host+n
	}
	return nil
}

// free gives back a table with those below it. The IOMMU has forgotten them.
func (t *tables) free(n *node) {
	for _, below := range n.next {
		if below != nil {
			t.free(below)
		}
	}
	t.mem.Free(n.block)
}

// unmap takes the pages of a span away. Their tables are there.
func (t *tables) unmap(s Span) {
	for at := s.From; at < s.To; {
		e, err := t.leaf(at)
		if err != nil {
			return // there was none, so nothing was mapped
		}
		n := min(uint64(len(e)), (s.To-at)/pageBytes)
		for i := range n {
			e[i].Store(0)
		}
		t.written(e[:n])
		at += n * pageBytes
	}
}
