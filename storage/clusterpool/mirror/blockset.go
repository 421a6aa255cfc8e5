package mirror

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/storage/clusterpool/checksum"
)

// blockSet is a set of blocks, by region. It is empty as a rule.
type blockSet struct {
	regionSize uint64
	count      atomic.Int64 // of the regions

	mu      sync.Mutex // protects the fields below
	regions map[uint64]regionBlocks
	clock   uint64
}

// regionBlocks is the part of a blockSet in one region.
type regionBlocks struct {
	version uint64 // the clock when blocks were last added
	blocks  []bool // nil for the whole region
}

// byteRange is a range of bytes.
type byteRange struct{ offset, length uint64 }

// addRegion adds all blocks of a region.
func (s *blockSet) addRegion(region uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.store(region, nil)
}

// add adds the blocks that a range touches.
func (s *blockSet) add(offset, length uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	start, end := wholeBlocks(offset, length)
	for at := start; at < end; at += checksum.Block {
		region := at / s.regionSize
		r, known := s.regions[region]
		if !known {
			r.blocks = make([]bool, s.regionSize/checksum.Block)
		}
		if r.blocks != nil {
			r.blocks[at%s.regionSize/checksum.Block] = true
		}
		s.store(region, r.blocks)
	}
}

// store replaces the blocks of a region. The caller holds mu.
func (s *blockSet) store(region uint64, blocks []bool) {
	if s.regions == nil {
		s.regions = map[uint64]regionBlocks{}
	}
	s.clock++
	s.regions[region] = regionBlocks{s.clock, blocks}
	s.count.Store(int64(len(s.regions)))
}

// get returns the ranges that the set has in a region, and their version.
func (s *blockSet) get(region uint64) (ranges []byteRange, version uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, known := s.regions[region]
	if known && r.blocks == nil {
		return []byteRange{{region * s.regionSize, s.regionSize}}, r.version
	}
	for i, has := range r.blocks {
		if !has {
			continue
		}
		if i == 0 || !r.blocks[i-1] {
			ranges = append(ranges, byteRange{offset: region*s.regionSize + uint64(i)*checksum.Block})
		}
		ranges[len(ranges)-1].length += checksum.Block
	}
	return ranges, r.version
}

// remove removes a region, unless blocks were added to it since get.
func (s *blockSet) remove(region, version uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.regions[region].version == version {
		delete(s.regions, region)
	}
	s.count.Store(int64(len(s.regions)))
}

// overlaps reports whether the set has a block that a range touches.
func (s *blockSet) overlaps(offset, length uint64) bool {
	if s.count.Load() == 0 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for at, end := wholeBlocks(offset, length); at < end; {
		within := at % s.regionSize
		n := min(end-at, s.regionSize-within)
		r, known := s.regions[at/s.regionSize]
		if known && (r.blocks == nil || slices.Contains(r.blocks[within/checksum.Block:][:n/checksum.Block], true)) {
			return true
		}
		at += n
	}
	return false
}

// list returns the regions that have blocks in the set, in ascending order.
func (s *blockSet) list() []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.regions))
}
