package checksum

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

const (
	// Block is the size and the alignment of the data that has one checksum.
	Block = 4096

	sectorSize = 512
	sectorHead = 16 // its own checksum, 4 bytes of zeroes, the generation
	perSector  = (sectorSize - sectorHead) / 4

	// PageSize is the unit in which checksums are read and cached.
	PageSize = 4096
	perPage  = PageSize / sectorSize * perSector

	// SegmentSize is the unit in which checksums are written. One segment covers SegmentData bytes of data.
	SegmentSize       = 64 << 10
	SegmentData       = perSegment * Block
	pagesPerSegment   = SegmentSize / PageSize
	perSegment        = pagesPerSegment * perPage
	sectorsPerSegment = SegmentSize / sectorSize
)

// Sum is the checksum of a block, or one of the three special values below.
type Sum uint32

const (
	// Unknown says that the block has no checksum. Either it was not written since the volume got checksums, or its
	// checksum is lost.
	Unknown Sum = iota
	// Unverified says that the block's checksum was in a bad sector. That is no reason to doubt the block, which gets a
	// new checksum.
	Unverified
	// Exempt is never stored. It is for blocks that the caller does not verify.
	Exempt
)

// Page is a part of a segment, as it is stored.
type Page [PageSize]byte

// Segment is the stored form of the checksums of SegmentData bytes.
type Segment [SegmentSize]byte

// sectorSum computes the checksum of one sector of a segment. number counts all sectors of the volume's checksums.
func (s Salt) sectorSum(number uint64, sector []byte) uint32 {
	return crc32.Update((s >> 32).seed(number), castagnoli, sector[4:sectorSize])
}

// generation returns a sector's generation, or 0 if the sector is not valid.
func (s Salt) generation(number uint64, sector []byte) uint64 {
	if binary.LittleEndian.Uint32(sector) != s.sectorSum(number, sector) {
		return 0
	}
	return binary.LittleEndian.Uint64(sector[8:])
}

// oldest returns the lowest generation among some whole sectors. offset is their position in the volume's checksums.
func (s Salt) oldest(offset uint64, sectors []byte) uint64 {
	least := ^uint64(0)
	for at := 0; at < len(sectors); at += sectorSize {
		least = min(least, s.generation((offset+uint64(at))/sectorSize, sectors[at:]))
	}
	return least
}

// seal writes the generation and the checksum into each sector of a segment.
func (s Salt) seal(number uint64, segment *Segment, generation uint64) {
	for at := 0; at < SegmentSize; at += sectorSize {
		sector := segment[at:]
		binary.LittleEndian.PutUint64(sector[8:], generation)
		binary.LittleEndian.PutUint32(sector, s.sectorSum((number*SegmentSize+uint64(at))/sectorSize, sector))
	}
}

// merged describes the result of merge.
type merged struct {
	oldest, newest uint64 // the lowest and the highest generation of its sectors
	uneven         bool   // the copies differ, or the sectors have different generations
}

// Copy is a segment as one leg has it.
type Copy struct {
	*Segment
	Unreadable [pagesPerSegment]bool
}

func (c *Copy) sector(at int) []byte { return c.Segment[at : at+sectorSize] }

// sectorSet is a set of the sectors of one segment.
type sectorSet [sectorsPerSegment / 64]uint64

func (s *sectorSet) add(sector int)      { s[sector/64] |= 1 << (sector % 64) }
func (s *sectorSet) has(sector int) bool { return s[sector/64]>>(sector%64)&1 != 0 }

// merge builds a segment from the copies of several legs. For each sector it takes the newest valid copy. A copy of a
// changed sector counts only if its generation is at least least: an older one is the result of a lost write. The other
// sectors have the same checksums in all generations that the table has seen.
func (s Salt) merge(number uint64, to *Segment, copies []Copy, changed sectorSet, least uint64) merged {
	m := merged{oldest: ^uint64(0)}
	for at := 0; at < SegmentSize; at += sectorSize {
		sector, best := to[at:at+sectorSize], uint64(0)
		clear(sector)
		for _, c := range copies {
			g := s.generation((number*SegmentSize+uint64(at))/sectorSize, c.sector(at))
			outdated := g < least && changed.has(at/sectorSize)
			if g > best && !outdated && !c.Unreadable[at/PageSize] {
				best = g
				copy(sector, c.sector(at))
			}
		}
		for _, c := range copies {
			m.uneven = m.uneven || c.Unreadable[at/PageSize] || best > 0 && !bytes.Equal(sector, c.sector(at))
		}
		m.oldest, m.newest = min(m.oldest, best), max(m.newest, best)
	}
	for at := 0; at < SegmentSize && m.oldest == 0; at += sectorSize {
		if binary.LittleEndian.Uint64(to[at+8:]) == 0 {
			rescue(to, at, copies, max(m.newest, least))
		}
	}
	m.uneven = m.uneven || m.oldest != m.newest
	return m
}

// rescue fills a sector that has no valid copy. A damaged copy that still shows the segment's generation probably has
// most of its checksums too. Using them is safe, since a checksum counts only if the data matches it.
func rescue(to *Segment, at int, copies []Copy, generation uint64) {
	for _, c := range copies {
		if !c.Unreadable[at/PageSize] && generation > 0 && binary.LittleEndian.Uint64(c.sector(at)[8:]) == generation {
			copy(to[at+sectorHead:], c.sector(at)[sectorHead:])
			return
		}
	}
	if slices.ContainsFunc(copies, func(c Copy) bool { return c.Unreadable[at/PageSize] }) {
		for entry := at + sectorHead; entry < at+sectorSize; entry += 4 {
			binary.LittleEndian.PutUint32(to[entry:], uint32(Unverified))
		}
	}
}

// entry returns the 4 bytes with the checksum of a page's nth block.
func (p *Page) entry(n uint32) []byte {
	return p[n/perSector*sectorSize+sectorHead+n%perSector*4:][:4]
}

func (p *Page) get(n uint32) Sum { return Sum(binary.LittleEndian.Uint32(p.entry(n))) }

func (p *Page) set(n uint32, s Sum) { binary.LittleEndian.PutUint32(p.entry(n), uint32(s)) }

func (s *Segment) page(n int) *Page { return (*Page)(s[n*PageSize:]) }
