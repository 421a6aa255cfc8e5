package pool

import (
	"cmp"
	"sync"
)

// view is the state at one moment, to be written to the journal while volumes keep changing. It has
// their leaves, and a copy of each that has changed since.
type view struct {
	lock    sync.Locker // of the state
	volumes []volumeView
	sharing bool
	records int // runs and partial extents
	saved   map[*leaf]*leaf
	bytes   int64
	scratch leaf

	partials      []*partialPage
	savedPartials map[*partialPage]*partialPage
}

type volumeView struct {
	head   *volume // without a map
	leaves []*leaf
}

// openView begins a view. The caller holds lock, and there is one view at a time.
func (s *state) openView(lock sync.Locker) *view {
	w := &view{lock: lock, sharing: s.sharing, records: s.partials.count, saved: map[*leaf]*leaf{}}
	for _, v := range append(s.sorted(), s.trash...) {
		w.volumes = append(w.volumes, volumeView{&volume{id: v.id, name: v.name, size: v.size, flags: v.flags}, v.leafList()})
		w.bytes += volumeBytes + tableBytes(len(v.leaves()))
		w.records += v.runs()
	}
	pages := s.partials.pages()
	if s.partials.count > 0 {
		w.partials, w.savedPartials = make([]*partialPage, len(pages)), map[*partialPage]*partialPage{}
		for i := range pages {
			w.partials[i] = pages[i].Load()
		}
		w.bytes += tableBytes(len(pages))
	}
	s.view = w
	s.heap += w.bytes
	return w
}

func (s *state) closeView() {
	if s.view != nil {
		s.heap -= s.view.bytes
		s.view = nil
	}
}

// preserve is called before a leaf changes.
func (s *state) preserve(l *leaf) {
	if w := s.view; w != nil && w.saved[l] == nil {
		w.saved[l] = new(leaf)
		copy(w.saved[l].slots[:], l.slots[:])
		w.bytes += leafBytes
		s.heap += leafBytes
	}
}

// preservePartials saves a page of partial extents for the dump in progress, before the page is changed.
func (s *state) preservePartials(p *partialPage) {
	if w := s.view; w != nil && w.partials != nil && w.savedPartials[p] == nil {
		w.savedPartials[p] = new(partialPage)
		copy(w.savedPartials[p].missing[:], p.missing[:])
		copy(w.savedPartials[p].parent[:], p.parent[:])
		w.bytes += partialPageBytes
		s.heap += partialPageBytes
	}
}

// readPartials copies a page of partial extents as it was.
func (w *view) readPartials(p, to *partialPage) {
	w.lock.Lock()
	defer w.lock.Unlock()
	p = cmp.Or(w.savedPartials[p], p)
	copy(to.missing[:], p.missing[:])
	copy(to.parent[:], p.parent[:])
}

// read returns a leaf as it was. The result is valid until the next call.
func (w *view) read(l *leaf) *leaf {
	w.lock.Lock()
	defer w.lock.Unlock()
	switch {
	case w.saved[l] != nil:
		return w.saved[l]
	case l.frozen.Load():
		return l
	}
	copy(w.scratch.slots[:], l.slots[:])
	return &w.scratch
}

// plain encodes all of it. A run is one record, whichever of its extents are shared, so the
// state does not grow when a snapshot is deleted.
func (w *view) plain(r *records) {
	w.encode(r, func(id uint32, x run) {
		kind := byte(recordMap)
		if x.shared && w.sharing {
			kind = recordShare
		}
		r.mapped(kind, id, x.first, x.extent, x.count)
	})
}

// plainBlocks returns the length of plain, without reading the maps.
func (w *view) plainBlocks() int {
	var r records
	for _, v := range w.volumes {
		r.volume(v.head)
	}
	left := w.records
	if len(r.blocks) > 0 {
		left -= min(left, (payload-len(r.blocks[len(r.blocks)-1]))/mapSize)
	}
	return len(r.blocks) + (left+mapsPerBlock-1)/mapsPerBlock
}

// packed is plain in less than half of the room, for version 3.
func (w *view) packed(r *records) {
	w.encode(r, func(id uint32, x run) { r.run(id, x.first, x.extent, x.count) })
}

// encode writes the volumes, has add write their runs, and ends with the partial extents.
func (w *view) encode(r *records, add func(id uint32, x run)) {
	for _, v := range w.volumes {
		r.volume(v.head)
	}
	for _, v := range w.volumes {
		eachRun(v.leaves, w.read, func(x run) { add(v.head.id, x) })
	}
	var page partialPage
	for i, p := range w.partials {
		if p != nil {
			w.readPartials(p, &page)
			page.each(i, r.partial)
		}
	}
}

// run is a range of a volume's extents that is contiguous in the pool.
type run struct {
	first, extent, count uint32
	shared               bool // other volumes may have some of them
}

// eachRun gives the runs of a map in order. read gives the content of a leaf.
func eachRun(leaves []*leaf, read func(*leaf) *leaf, f func(run)) {
	var x run
	for i, l := range leaves {
		if l == nil {
			continue
		}
		l = read(l)
		frozen := l.frozen.Load()
		for j := 0; j < leafSize; {
			slot := l.slots[j].Load()
			if slot == 0 {
				j++
				continue
			}
			n, e := uint32(i*leafSize+j), slot&^shared-1
			if x.count == 0 || n != x.first+x.count || e != x.extent+x.count {
				if x.count > 0 {
					f(x)
				}
				x = run{first: n, extent: e}
			}
			count := consecutive(l.slots[j:])
			j, x.count = j+count, x.count+uint32(count)
			x.shared = x.shared || frozen || slot&shared != 0
		}
	}
	if x.count > 0 {
		f(x)
	}
}

// consecutive returns how many slots count up from the first one.
func consecutive(slots []word) int {
	first := slots[0].Load()
	for i := range slots {
		if slots[i].Load() != first+uint32(i) {
			return i
		}
	}
	return len(slots)
}
