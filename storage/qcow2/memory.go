package qcow2

import (
	"fmt"

	"ringo/memory/budget"
)

const (
	// recordBytes is what the cache takes for an L2 table or a refcount block besides its content.
	recordBytes = 96
	// maxFreed is how many clusters wait for a flush to become free.
	maxFreed = 4096
)

// heapBytes is the heap of the image with full caches.
func (m *Image) heapBytes() uint64 {
	cached := func(all uint64) uint64 { return min(all, uint64(m.maxCached)+1) * (m.cluster() + recordBytes) }
	// The L1 table, L2 tables, a cluster that was decompressed and one that is read or copied.
	n := 16*uint64(m.L1Size) + cached(uint64(m.L1Size)) + 2*m.cluster()
	if m.info.ReadOnly {
		return n
	}
	blocks := m.disk/m.cluster()/m.perBlock() + 1
	table := max(uint64(m.RefcountClusters)*m.cluster(), min(8*blocks+m.cluster(), maxTableBytes)) // it may grow
	return n + table + cached(blocks) + 8*maxFreed + m.cluster()
}

// charge takes bytes from the image's account until Close.
func (m *Image) charge(n uint64) error {
	if !m.account.Take(n) {
		return fmt.Errorf("%w: the qcow2 image needs %d KiB more", budget.ErrExceeded, (n+1023)>>10)
	}
	m.charged += n
	return nil
}

func (m *Image) refund(n uint64) {
	m.account.Give(n)
	m.charged -= n
}
