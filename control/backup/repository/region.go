package repository

import (
	"encoding/binary"
	"slices"
)

const (
	// sector is the unit of offsets and lengths in a region.
	sector = 512
	// chunkSize is the most data in a chunk.
	chunkSize = 256 << 10
	// regionSize is the part of a disk that is indexed, read and rewritten as one.
	regionSize = 16 << 20
	// maxRegionText and maxRegionPacks bound the fragmentation of a region. One that is written whole is below both.
	maxRegionText  = 32 << 10
	maxRegionPacks = 128
)

// chunk is ranges of one region, concatenated, compressed and encrypted.
type chunk struct {
	pack           packID
	offset, stored uint32 // in the pack, with the tag
	length         uint32 // of the data
	sum            [tagSize]byte
}

func (c chunk) end() uint32 { return c.offset + c.stored }

// extent maps a range of a region to a range of a chunk's data.
type extent struct {
	at, length uint32
	chunk      int32 // hole for zeroes
	offset     uint32
}

const hole = -1

func (e extent) end() uint32 { return e.at + e.length }

// cut returns the part of an extent from one offset of the region to another.
func (e extent) cut(from, to uint32) extent {
	from, to = max(from, e.at), min(to, e.end())
	return extent{from, max(to, from) - from, e.chunk, e.offset + from - e.at}
}

// region has its extents in ascending order. What they leave out is zeroes.
type region struct {
	chunks  []chunk
	extents []extent
}

// add appends an extent, or lengthens the last one.
func (r *region) add(e extent) {
	if n := len(r.extents) - 1; n >= 0 {
		if last := &r.extents[n]; last.end() == e.at && last.chunk == e.chunk && (e.chunk == hole || last.offset+last.length == e.offset) {
			last.length += e.length
			return
		}
	}
	r.extents = append(r.extents, e)
}

// find returns the index of the first extent that ends behind an offset.
func (r *region) find(at uint32) int {
	i, _ := slices.BinarySearchFunc(r.extents, at, func(e extent, at uint32) int {
		if e.end() <= at {
			return -1
		}
		return 1
	})
	return i
}

// overlay returns a region with changes applied, up to an offset. It has no holes, and only the chunks that
// it uses, in the order of their first use.
func (r *region) overlay(changes *region, end uint32) *region {
	merged, renumbered := new(region), make([]int32, len(r.chunks)+len(changes.chunks))
	take := func(from *region, numbers []int32, e extent) {
		if e = e.cut(0, end); e.length == 0 || e.chunk == hole {
			return
		}
		if numbers[e.chunk] == 0 {
			merged.chunks = append(merged.chunks, from.chunks[e.chunk])
			numbers[e.chunk] = int32(len(merged.chunks))
		}
		e.chunk = numbers[e.chunk] - 1
		merged.add(e)
	}
	keep := func(from, to uint32) {
		for i := r.find(from); i < len(r.extents) && r.extents[i].at < to; i++ {
			take(r, renumbered, r.extents[i].cut(from, to))
		}
	}
	at := uint32(0)
	for _, e := range changes.extents {
		keep(at, e.at)
		take(changes, renumbered[len(r.chunks):], e)
		at = e.end()
	}
	keep(at, end)
	return merged
}

// packs returns the packs that a region uses, each once.
func (r *region) packs() []packID {
	all := make([]packID, len(r.chunks))
	for i, c := range r.chunks {
		all[i] = c.pack
	}
	slices.SortFunc(all, comparePacks)
	return slices.Compact(all)
}

// encode appends a region. number returns the position of a chunk's pack in the page's head.
func (r *region) encode(to []byte, number func(chunk) uint32) []byte {
	if len(r.extents) == 0 {
		return to
	}
	put := func(values ...uint32) {
		for _, v := range values {
			to = binary.AppendUvarint(to, uint64(v))
		}
	}
	put(uint32(len(r.chunks)))
	for _, c := range r.chunks {
		put(number(c), c.offset, c.stored, c.length/sector)
		to = append(to, c.sum[:]...)
	}
	at := uint32(0)
	for _, e := range r.extents {
		put((e.at-at)/sector, e.length/sector, uint32(e.chunk), e.offset/sector)
		at = e.end()
	}
	return to
}

// parser reads numbers within bounds. After a failure it returns zeroes.
type parser struct {
	text   []byte
	failed bool
}

func (p *parser) more() bool { return len(p.text) > 0 && !p.failed }

// number reads a value from least to most.
func (p *parser) number(least, most int) uint32 {
	v, n := binary.Uvarint(p.text)
	if p.failed = p.failed || n <= 0 || most < least || v < uint64(least) || v > uint64(most); p.failed {
		return 0
	}
	p.text = p.text[n:]
	return uint32(v)
}

func (p *parser) bytes(n int) []byte {
	if p.failed = p.failed || n > len(p.text); p.failed {
		return nil
	}
	taken := p.text[:n:n]
	p.text = p.text[n:]
	return taken
}

// decodeRegion returns nil if the text is not a region within the packs of its page.
func decodeRegion(text []byte, uses []packUse) *region {
	r, p := new(region), parser{text: text}
	if len(text) == 0 {
		return r
	}
	r.chunks = make([]chunk, p.number(1, len(text)/tagSize))
	for i := range r.chunks {
		use := p.number(0, len(uses)-1)
		c := chunk{offset: p.number(0, maxPackSize), stored: p.number(tagSize+1, chunkSize+tagSize), length: sector * p.number(1, chunkSize/sector)}
		copy(c.sum[:], p.bytes(tagSize))
		if p.failed || c.end() > uses[use].end || c.stored > c.length+tagSize {
			return nil
		}
		c.pack = uses[use].pack
		r.chunks[i] = c
	}
	for at := uint32(0); p.more(); {
		e := extent{at: at + sector*p.number(0, regionSize/sector), length: sector * p.number(1, chunkSize/sector)}
		e.chunk, e.offset = int32(p.number(0, len(r.chunks)-1)), sector*p.number(0, chunkSize/sector)
		if at = e.end(); p.failed || at > regionSize || e.offset+e.length > r.chunks[e.chunk].length {
			return nil
		}
		r.extents = append(r.extents, e)
	}
	if p.failed {
		return nil
	}
	return r
}
