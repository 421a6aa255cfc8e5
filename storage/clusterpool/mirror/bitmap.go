package mirror

import (
	"cmp"
	"slices"
	"sync"

	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/layer"
)

// bitmap keeps two sets of regions.
//
//   - A region is active while it is being written: a write to it may be in flight or unflushed, or lack its stored
//     checksum. After a crash, current legs and checksums can disagree only there. Regions become active by the group,
//     and each sweep ends that for the idle groups.
//   - A region has changed if a leg that is out may lack a write to it. A sweep ends that only while no leg is out.
//
// The legs store the union of both as marks, which is all that a resync needs. While a leg is out, they also store the
// active groups, in a page of activity. Without that page, all marked regions count as active.
//
// A volume with more regions or groups than there are bits uses them again from the start.
type bitmap struct {
	mirror   *Mirror
	bits     uint64
	group    uint64
	sweeping oplock.Mutex // serializes Sweep

	mu    sync.Mutex // protects the fields below
	pages []*page    // nil for one that nothing was marked in
	// activity has a bit for each group. It takes the place of the last page, unless all its bits are set.
	activity storedPage
	writing  chan struct{} // closed when the pages in flight are written; nil if there are none
}

// pageOfBits has the bits of one page.
type pageOfBits [pageData]byte

var allBits = pageOfBits(slices.Repeat([]byte{0xff}, pageData))

func (p *pageOfBits) has(bit uint64) bool { return p[bit/8]>>(bit%8)&1 != 0 }
func (p *pageOfBits) set(bit uint64)      { p[bit/8] |= 1 << (bit % 8) }
func (p *pageOfBits) clear(bit uint64)    { p[bit/8] &^= 1 << (bit % 8) }

// hasAny reports whether one of n bits is set.
func (p *pageOfBits) hasAny(first, n uint64) bool {
	for bit := first; bit < first+n; bit++ {
		if p.has(bit) {
			return true
		}
	}
	return false
}

// storedPage is a page that the legs store.
type storedPage struct {
	marked pageOfBits
	stable pageOfBits // the bits that are stable on all legs
	dirty  bool       // the legs have something else than marked
}

// replace gives the page other marks.
func (p *storedPage) replace(marked *pageOfBits) {
	p.dirty = p.dirty || p.marked != *marked
	p.marked = *marked
	for at := range p.stable {
		p.stable[at] &= marked[at]
	}
}

// wrote records the result of writing some marks to the legs.
func (p *storedPage) wrote(marks *pageOfBits, err error) {
	for at := range p.stable {
		if err == nil {
			p.stable[at] = marks[at] & p.marked[at]
		} else {
			p.stable[at] &= marks[at]
		}
	}
	p.dirty = p.dirty || err != nil || *marks != p.marked
}

// page has the state of pageBits regions.
type page struct {
	storedPage
	active  pageOfBits
	changed pageOfBits
	touched pageOfBits // written since the last sweep
	written pageOfBits // by this mirror
}

func (b *bitmap) init(m *Mirror) {
	b.mirror = m
	b.pages = make([]*page, m.c.BitmapBytes/pageSize)
	b.bits = uint64(len(b.pages)) * pageBits
	b.group = max(m.c.Group, 1)
	b.activity = storedPage{marked: allBits, stable: allBits}
}

// distrustActivity has the next write of the bitmap replace a page of activity that the legs may have from earlier.
func (b *bitmap) distrustActivity() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.activity.stable = pageOfBits{}
	b.activity.dirty = true
}

// find returns the page of a region, and its bit there. The caller holds mu.
func (b *bitmap) find(region uint64) (p *page, bit uint64) {
	bit = region % b.bits
	return b.page(int(bit / pageBits)), bit % pageBits
}

// activityBit returns the bit of a region's group.
func (b *bitmap) activityBit(region uint64) uint64 { return region % b.bits / b.group % pageBits }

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

// mark returns when the legs know that the regions are being written. Writers that wait together share one write of
// the pages, and each goes on as soon as its own marks are stable.
func (b *bitmap) mark(first, end uint64) error {
	for !b.set(first, end) {
		if _, err := b.writeOrAwait(); err != nil {
			return err
		}
	}
	return nil
}

// set notes a write to the regions in memory, and reports whether their marks are stable.
func (b *bitmap) set(first, end uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	stable := true
	for region := first; region < end; region++ {
		p, bit := b.find(region)
		if !p.touched.has(bit) {
			b.markAhead(region)
		}
		p.changed.set(bit)
		p.touched.set(bit)
		p.written.set(bit)
		if !p.active.has(bit) {
			b.activate(region)
		}
		if !p.stable.has(bit) {
			p.dirty, stable = true, false
		}
		if !b.activity.stable.has(b.activityBit(region)) {
			b.activity.dirty, stable = true, false
		}
	}
	return stable
}

// markAhead marks the next group in the background, if a sequence of writes has just reached the last region of its
// group. The caller holds mu.
func (b *bitmap) markAhead(region uint64) {
	next := region + 1
	if b.group == 1 || next%b.group != 0 || next*b.mirror.c.Region >= b.mirror.Size() {
		return
	}
	before, beforeBit := b.find(region - 1)
	p, bit := b.find(next)
	if !before.touched.has(beforeBit) || p.active.has(bit) {
		return
	}
	b.activate(next)
	p.dirty = true
	b.activity.dirty = b.activity.dirty || !b.activity.stable.has(b.activityBit(next))
	release := b.mirror.direct.Hold() // for Drain
	go func() {
		defer release()
		_ = b.flush() // the write that needs the mark tries again
	}()
}

// activate makes the group of a region active. The caller holds mu.
func (b *bitmap) activate(region uint64) {
	p, first := b.find(region - region%b.group)
	for bit := first; bit < first+b.group; bit++ {
		p.active.set(bit)
		p.marked.set(bit)
	}
	b.activity.marked.set(b.activityBit(region))
}

// check reports whether a region is in the set that which selects.
func (b *bitmap) check(region uint64, which func(*page) *pageOfBits) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, bit := b.find(region)
	return which(p).has(bit)
}

func (b *bitmap) isActive(region uint64) bool {
	return b.check(region, func(p *page) *pageOfBits { return &p.active })
}

func (b *bitmap) hasChanged(region uint64) bool {
	return b.check(region, func(p *page) *pageOfBits { return &p.changed })
}

func (b *bitmap) wasWritten(region uint64) bool {
	return b.check(region, func(p *page) *pageOfBits { return &p.written })
}

// eachActive calls f with each active region of a size.
func (m *Mirror) eachActive(size uint64, f func(region uint64)) {
	for region, end := m.regions(0, size); region < end; region++ {
		if m.bitmap.isActive(region) {
			f(region)
		}
	}
}

// flush returns when the legs have all changes that were made before the call.
func (b *bitmap) flush() error {
	for {
		if wrote, err := b.writeOrAwait(); wrote {
			return err
		}
	}
}

// writeOrAwait writes the dirty pages to all legs, at once and with FUA. If pages are in flight already, it waits for
// these instead.
func (b *bitmap) writeOrAwait() (wrote bool, err error) {
	b.mu.Lock()
	if running := b.writing; running != nil {
		b.mu.Unlock()
		<-running
		return false, nil
	}
	done, due := make(chan struct{}), b.dirtyPages()
	b.writing = done
	b.mu.Unlock()

	errs := layer.Parallel(len(due), func(i int) error { return b.write(due[i]) })

	b.mu.Lock()
	b.writing = nil
	b.mu.Unlock()
	close(done)
	return true, cmp.Or(errs...)
}

// dirtyPages returns the numbers of the pages that have to be written. The caller holds mu.
func (b *bitmap) dirtyPages() (due []int) {
	for i, p := range b.pages {
		if p != nil && p.dirty || b.isLast(i) && b.activity.dirty {
			due = append(due, i)
		}
	}
	return due
}

func (b *bitmap) isLast(page int) bool { return page == len(b.pages)-1 }

// write writes one page.
func (b *bitmap) write(i int) error {
	marks, activity := new(pageOfBits), new(allBits)
	b.mu.Lock()
	p := b.page(i)
	*marks, p.dirty = p.marked, false
	if b.isLast(i) {
		*activity, b.activity.dirty = b.activity.marked, false
	}
	b.mu.Unlock()

	// To whoever reads a page of activity as marks, or the reverse, its checksums are wrong. All its bits count as set
	// then, so the last page stores both, whichever it holds.
	content := b.encode(marks, firstChunkOf(i))
	if *activity != allBits {
		content = b.encode(activity, firstActivityChunk)
	}
	r := block.Request{Op: block.Write, FUA: true, Offset: uint64(i) * pageSize, Length: pageSize, Pieces: [][]byte{content}}
	err := b.mirror.writeAll(r, bitmapOf, nil)

	b.mu.Lock()
	defer b.mu.Unlock()
	p.wrote(marks, err)
	if b.isLast(i) {
		b.activity.wrote(activity, err)
	}
	return err
}

// rewrite writes the pages for so many bytes, and the last page, whether they have changed or not.
func (b *bitmap) rewrite(size uint64) error {
	b.mu.Lock()
	for i := range b.pagesFor(size) {
		b.page(i).dirty = true
	}
	b.activity.dirty = true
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
