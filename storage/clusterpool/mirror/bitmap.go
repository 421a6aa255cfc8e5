package mirror

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"sync"

	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/layer"
)

// The bitmap is written in pages. Each 512 bytes of one end with their own checksum, so that a torn
// page is still valid. Where a checksum is wrong, all regions count as marked.
const (
	pageSize  = 4096
	chunkSize = 512
	chunkData = chunkSize - 4
	pageData  = pageSize / chunkSize * chunkData
	pageBits  = pageData * 8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// bitmap is the write-intent bitmap. A volume with more regions than it has bits uses them again from
// the start.
type bitmap struct {
	mirror  *Mirror
	bits    uint64
	writing oplock.Mutex // held while pages are written

	mu    sync.Mutex // protects the pages
	pages []*page    // nil for one that nothing was marked in
}

type page struct {
	marked  [pageData]byte
	stable  [pageData]byte // the bits that are stable on all legs
	touched [pageData]byte // since the last Sweep
	written [pageData]byte // by this mirror
	dirty   bool           // the legs have something else than marked
}

func (b *bitmap) init(m *Mirror) {
	b.mirror, b.pages = m, make([]*page, m.c.BitmapBytes/pageSize)
	b.bits = uint64(len(b.pages)) * pageBits
}

// find returns the page of a region's bit, its byte there, and its mask. The caller holds mu.
func (b *bitmap) find(region uint64) (p *page, at int, mask byte) {
	bit := region % b.bits
	return b.page(int(bit / pageBits)), int(bit % pageBits / 8), 1 << (bit % 8)
}

func (b *bitmap) page(i int) *page {
	if b.pages[i] == nil {
		b.pages[i] = &page{dirty: true}
	}
	return b.pages[i]
}

// pagesFor is how many pages the regions of so many bytes use.
func (b *bitmap) pagesFor(size uint64) int {
	_, regions := b.mirror.regions(0, size)
	return int((min(regions, b.bits) + pageBits - 1) / pageBits)
}

// mark returns when the bits of the regions are stable.
func (b *bitmap) mark(first, end uint64) error {
	for !b.set(first, end) {
		if err := b.flush(); err != nil {
			return err
		}
	}
	return nil
}

// set sets bits in memory, and reports whether they are stable.
func (b *bitmap) set(first, end uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	stable := true
	for region := first; region < end; region++ {
		p, at, mask := b.find(region)
		p.marked[at] |= mask
		p.written[at] |= mask
		p.touched[at] |= mask
		if p.stable[at]&mask == 0 {
			p.dirty, stable = true, false
		}
	}
	return stable
}

func (b *bitmap) isMarked(region uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, at, mask := b.find(region)
	return p.marked[at]&mask != 0
}

func (b *bitmap) wasWritten(region uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, at, mask := b.find(region)
	return p.written[at]&mask != 0
}

// flush writes the dirty pages to all legs. Writers that wait meanwhile share the next one.
func (b *bitmap) flush() error {
	b.writing.Lock()
	defer b.writing.Unlock()
	for i := range b.pages {
		b.mu.Lock()
		p := b.pages[i]
		if p == nil || !p.dirty {
			b.mu.Unlock()
			continue
		}
		written := p.marked
		p.dirty = false
		b.mu.Unlock()
		r := block.Request{Op: block.Write, Offset: uint64(i) * pageSize, Length: pageSize, Pieces: [][]byte{b.encode(&written, i)}}
		err := b.mirror.writeAll(r, bitmapOf, nil)
		b.mu.Lock()
		for at := range written {
			if err == nil {
				p.stable[at] = written[at] & p.marked[at]
			}
		}
		p.dirty = err != nil || written != p.marked
		b.mu.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}

// rewrite writes the pages for so many bytes, whether they have changed or not.
func (b *bitmap) rewrite(size uint64) error {
	b.writing.Lock()
	b.mu.Lock()
	for i := range b.pagesFor(size) {
		b.page(i).dirty = true
	}
	b.mu.Unlock()
	b.writing.Unlock()
	return b.flush()
}

func (b *bitmap) checksum(data []byte, chunk int) uint32 {
	var salt [16]byte
	binary.LittleEndian.PutUint64(salt[:], b.mirror.c.ID)
	binary.LittleEndian.PutUint64(salt[8:], uint64(chunk))
	return crc32.Update(crc32.Checksum(salt[:], castagnoli), castagnoli, data)
}

func (b *bitmap) encode(bits *[pageData]byte, page int) []byte {
	out := make([]byte, 0, pageSize)
	for data := range slices.Chunk(bits[:], chunkData) {
		sum := b.checksum(data, (page*pageSize+len(out))/chunkSize)
		out = binary.LittleEndian.AppendUint32(append(out, data...), sum)
	}
	return out
}

// load reads the bitmap for a mirror of the given size. A region is marked if any current leg says so. Every current
// leg has all the marks that matter, so one unreadable bitmap does no harm. Where all legs have a bad sector, its
// regions count as marked.
func (b *bitmap) load(size uint64) error {
	legs, n := b.mirror.legs.Load(), b.pagesFor(size)
	copies := make([][]byte, legs.current)
	errs := layer.Parallel(legs.current, func(i int) error {
		copies[i] = make([]byte, n*pageSize)
		return block.ReadAt(legs.all[i].Bitmap, copies[i], 0)
	})
	if !slices.ContainsFunc(errs, func(err error) bool { return err == nil || errors.Is(err, block.ErrMedium) }) {
		return cmp.Or(errors.Join(errs...), errNoLeg)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for chunk := range n * pageSize / chunkSize {
		p := b.page(chunk * chunkSize / pageSize)
		from := chunk % (pageSize / chunkSize) * chunkData
		b.merge(p.marked[from:][:chunkData], p.stable[from:][:chunkData], chunk, copies, errs)
	}
	for _, p := range b.pages[:n] {
		p.dirty = p.marked != p.stable
	}
	return nil
}

// merge combines the legs' copies of one chunk.
func (b *bitmap) merge(marked, stable []byte, chunk int, copies [][]byte, errs []error) {
	var valid [][]byte
	for i, c := range copies {
		data := c[chunk*chunkSize:][:chunkSize]
		if errs[i] == nil && binary.LittleEndian.Uint32(data[chunkData:]) == b.checksum(data[:chunkData], chunk) {
			valid = append(valid, data)
		}
	}
	for at := range marked {
		some, all := byte(0), byte(0xff)
		for _, data := range valid {
			some, all = some|data[at], all&data[at]
		}
		if len(valid) == 0 {
			some = 0xff
		}
		marked[at], stable[at] = some, all
		if len(valid) < len(copies) {
			stable[at] = 0
		}
	}
}

// Sweep clears the bits of the regions that were not written since its last call, and whose checksums are stored.
// The owner calls it only while no leg is stale.
func (m *Mirror) Sweep() error {
	b := &m.bitmap
	if !m.tracking.Load() || m.Unequal() {
		return nil
	}
	b.mu.Lock()
	keep := func(offset, length uint64) {
		for region, end := m.regions(offset, length); region < end; region++ {
			p, at, mask := b.find(region)
			p.touched[at] |= mask
		}
	}
	m.locks.each(keep) // before the table, since a write records its checksums before it unlocks
	if c := m.checksums.Load(); c != nil {
		c.EachPending(func(offset uint64) { keep(offset, 1) })
	}
	for _, p := range b.pages {
		if p == nil {
			continue
		}
		for at, keep := range p.touched {
			p.dirty = p.dirty || p.marked[at]&^keep != 0
			p.marked[at] &= keep
			p.stable[at] &= keep
		}
		clear(p.touched[:])
	}
	b.mu.Unlock()
	return b.flush()
}

// Prepare writes the bitmap for a size that the mirror is about to get, so that what the legs have
// held there before does not count as marks.
func (m *Mirror) Prepare(size uint64) error {
	b := &m.bitmap
	if !m.tracking.Load() {
		return nil
	}
	b.mu.Lock()
	for i := range b.pagesFor(size) {
		b.page(i)
	}
	b.mu.Unlock()
	return b.flush()
}
