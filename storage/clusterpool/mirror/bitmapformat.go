package mirror

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// The bitmap is written in pages. Each 512 bytes of one end with their own checksum, so that a torn
// page is still valid. Where a checksum is wrong, all bits count as set.
const (
	pageSize      = 4096
	chunkSize     = 512
	chunksPerPage = pageSize / chunkSize
	chunkData     = chunkSize - 4
	pageData      = chunksPerPage * chunkData
	pageBits      = pageData * 8

	// A chunk's number goes into its checksum. Those of the page of activity differ from all others.
	firstActivityChunk = 1 << 31
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func firstChunkOf(page int) uint64 { return uint64(page) * chunksPerPage }

func (b *bitmap) checksum(data []byte, chunk uint64) uint32 {
	var salt [16]byte
	binary.LittleEndian.PutUint64(salt[:], b.mirror.c.ID)
	binary.LittleEndian.PutUint64(salt[8:], chunk)
	return crc32.Update(crc32.Checksum(salt[:], castagnoli), castagnoli, data)
}

func (b *bitmap) encode(bits *pageOfBits, firstChunk uint64) []byte {
	out := make([]byte, 0, pageSize)
	for data := range slices.Chunk(bits[:], chunkData) {
		sum := b.checksum(data, firstChunk+uint64(len(out))/chunkSize)
		out = binary.LittleEndian.AppendUint32(append(out, data...), sum)
	}
	return out
}

// load reads the bitmap for a mirror of the given size. A bit is set if any current leg says so. Every current leg has
// all the bits that matter, so one unreadable bitmap does no harm. Where all legs have a bad sector, its bits count as
// set.
func (b *bitmap) load(size uint64) error {
	legs, n := b.mirror.currentLegs(), b.pagesFor(size)
	marks, last := make([][]byte, len(legs)), make([][]byte, len(legs))
	errs := layer.Parallel(2*len(legs), func(i int) (err error) {
		if i < len(legs) {
			marks[i], err = readPages(legs[i], 0, n)
		} else {
			last[i-len(legs)], err = readPages(legs[i-len(legs)], len(b.pages)-1, 1)
		}
		return err
	})[:len(legs)]
	if !slices.ContainsFunc(errs, func(err error) bool { return err == nil || errors.Is(err, block.ErrMedium) }) {
		return cmp.Or(errors.Join(errs...), errNoLeg)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.decode(&b.activity, last, 0, firstActivityChunk)
	if !ask(b.mirror.c.RecordsActivity) { // a release that does not keep it up may have written since
		b.activity.replace(&allBits)
	}
	for i := range n {
		p := b.page(i)
		b.decode(&p.storedPage, marks, i, firstChunkOf(i))
		p.changed = p.marked
		p.active = b.activeAmong(&p.marked, i)
	}
	return nil
}

// activeAmong returns the marks of a page that lie in active groups. Nearly always all groups are active, or none.
func (b *bitmap) activeAmong(marked *pageOfBits, page int) (active pageOfBits) {
	switch b.activity.marked {
	case allBits:
		return *marked
	case pageOfBits{}:
		return active
	}
	for bit := range uint64(pageBits) {
		if marked.has(bit) && b.activity.marked.has(b.activityBit(uint64(page)*pageBits+bit)) {
			active.set(bit)
		}
	}
	return active
}

// readPages reads n pages of a leg's bitmap. After an error the result is nil.
func readPages(l *Leg, first, n int) ([]byte, error) {
	data := make([]byte, n*pageSize)
	if err := block.ReadAt(l.Bitmap, data, uint64(first)*pageSize); err != nil {
		return nil, err
	}
	return data, nil
}

// decode combines the legs' copies of one page, which is the nth in each. A copy that could not be read is nil.
func (b *bitmap) decode(p *storedPage, copies [][]byte, n int, firstChunk uint64) {
	for chunk := range chunksPerPage {
		var valid [][]byte
		for _, c := range copies {
			if c == nil {
				continue
			}
			data := c[n*pageSize+chunk*chunkSize:][:chunkSize]
			if binary.LittleEndian.Uint32(data[chunkData:]) == b.checksum(data[:chunkData], firstChunk+uint64(chunk)) {
				valid = append(valid, data)
			}
		}
		// A missing page of activity is the rule, and stays missing. Damaged marks are written again.
		intact := len(valid) == len(copies) || p == &b.activity && !slices.ContainsFunc(copies, isUnread)
		mergeChunk(p.marked[chunk*chunkData:][:chunkData], p.stable[chunk*chunkData:][:chunkData], valid, intact)
	}
	p.dirty = p.marked != p.stable
}

func isUnread(pages []byte) bool { return pages == nil }

// mergeChunk combines the valid copies of one chunk. Unless it is intact, none of its bits is stable.
func mergeChunk(marked, stable []byte, valid [][]byte, intact bool) {
	for at := range marked {
		some, all := byte(0), byte(0xff)
		for _, data := range valid {
			some |= data[at]
			all &= data[at]
		}
		if len(valid) == 0 {
			some = 0xff
		}
		if !intact {
			all = 0
		}
		marked[at], stable[at] = some, all
	}
}
