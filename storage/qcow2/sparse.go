package qcow2

import "ringo/storage/block"

// NextData implements block.Disk. A range ends with its L2 table at the latest.
func (m *Image) NextData(at uint64) (start, length uint64) {
	for size := m.info.Size; at < size; {
		end := min((at/m.covered+1)*m.covered, size)
		if start, length = m.dataIn(at, end); length > 0 {
			return start, length
		}
		at = end
	}
	return m.info.Size, 0
}

// dataIn finds the first data in a range within one L2 table.
func (m *Image) dataIn(at, end uint64) (start, length uint64) {
	s := &m.slots[at/m.covered]
	t := s.cached.Load()
	if t == nil {
		if s.entry.Load()&offsetMask == 0 {
			return m.backingData(at, end)
		}
		// A read has the worker load the table.
		sector := uint64(m.info.Sector)
		_ = block.ReadAt(m, make([]byte, sector), at/sector*sector)
		if t = s.cached.Load(); t == nil {
			return at, end - at
		}
	}
	kindAt := func(at uint64) clusterKind { return kindOf(t.entries[at%m.covered/m.cluster()].Load()) }
	for at < end {
		kind, to := kindAt(at), (at/m.cluster()+1)*m.cluster()
		for to < end && kindAt(to) == kind {
			to += m.cluster()
		}
		to = min(to, end)
		switch kind {
		case clusterData:
			return at, to - at
		case clusterBacking:
			if start, length = m.backingData(at, to); length > 0 {
				return start, length
			}
		}
		at = to
	}
	return end, 0
}

// clusterKind is the source of a cluster's content.
type clusterKind uint8

const (
	clusterBacking clusterKind = iota
	clusterZeroes
	clusterData
)

func kindOf(entry uint64) clusterKind {
	switch {
	case entry&flagCompressed != 0:
		return clusterData
	case entry&flagZero != 0:
		return clusterZeroes
	case entry&offsetMask != 0:
		return clusterData
	}
	return clusterBacking
}

// backingData finds the first data of the backing file in a range that has no clusters.
func (m *Image) backingData(at, end uint64) (start, length uint64) {
	if at >= m.backingSize {
		return end, 0
	}
	start, length = m.backing.NextData(at)
	if length == 0 || start >= end {
		return end, 0
	}
	sector := uint64(m.info.Sector) // it may be larger than the backing file's sector
	to := min((start+length+sector-1)/sector*sector, end)
	start = max(start/sector*sector, at)
	return start, to - start
}
