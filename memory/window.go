package memory

import "math/bits"

// Window is a small piece of guest memory that a device accesses all the time,
// such as the ring of a queue. Once it is open, an access costs a few
// instructions. Several open together, see Windows.
type Window struct {
	space *Space
	gpa   GPA
	size  uint64
	skew  uint64 // of gpa in its page
	pages []page // host addresses of the pages that it touches
	// indexMask is the capacity of pages less one. That is a power of two.
	indexMask uint64
}

// Windows are opened together. One goroutine at a time uses them; two that
// share a piece of memory have Windows of their own.
type Windows struct {
	space *Space
	list  []Window
	seen  uint64 // Generation in which the pages were looked up
	known bool
}

// NewWindows describes pieces of writable RAM; they need not have frames yet.
func (s *Space) NewWindows(ranges ...Range) (*Windows, error) {
	w := &Windows{space: s, list: make([]Window, len(ranges))}
	for i, r := range ranges {
		if err := s.slots.contains(r.GPA, r.Size, true); err != nil {
			return nil, rangeError("window", r.GPA, r.Size, err)
		}
		first, end := uint64(r.GPA)>>pageShift, (uint64(r.GPA)+r.Size+pageMask)>>pageShift
		room := uint64(1) << bits.Len64(end-first)
		w.list[i] = Window{s, r.GPA, r.Size, uint64(r.GPA) & pageMask, make([]page, end-first, room), room - 1}
	}
	return w, nil
}

// At is window i, in the order of NewWindows. It may be used between Open and
// Leave.
func (w *Windows) At(i int) *Window { return &w.list[i] }

// Open enters a Section in which the windows can be used; Space.Leave ends it.
// It may wait for frames before that.
func (w *Windows) Open() (Section, error) {
	s := w.space
	section := s.Enter()
	if w.known && w.seen == s.Generation() {
		return section, nil
	}
	return w.find(section)
}

// TryOpen opens the windows without waiting or faulting. It reports false if a page has no frame.
func (w *Windows) TryOpen() (Section, bool) {
	s := w.space
	section := s.Enter()
	if w.known && w.seen == s.Generation() || w.refreshOrLeave(section) {
		return section, true
	}
	return 0, false
}

// refreshOrLeave is refresh. Unless it reports true it leaves the caller's Section, also after a panic.
func (w *Windows) refreshOrLeave(section Section) (ok bool) {
	defer func() {
		if !ok {
			w.space.Leave(section)
		}
	}()
	return w.refresh()
}

// Pin adds all windows to pins. Unlike the other methods it may be called while another goroutine
// uses them.
func (w *Windows) Pin(pins *Pins) error {
	for i := range w.list {
		if err := pins.Add(w.space, w.list[i].gpa, w.list[i].size, false); err != nil {
			return err
		}
	}
	return nil
}

// find looks the pages up again, because a frame was freed since. Missing ones are pinned, so that
// the first stays while the last is loaded.
func (w *Windows) find(section Section) (Section, error) {
	if w.refreshOrLeave(section) {
		return section, nil
	}
	var pins Pins
	defer pins.Release()
	if err := w.Pin(&pins); err != nil {
		return 0, err
	}
	section = w.space.Enter()
	w.refresh()
	return section, nil
}

// refresh reports whether all pages have frames now. The caller is in a Section.
func (w *Windows) refresh() bool {
	w.known = false // a panic in look leaves pages of freed frames
	w.seen = w.space.Generation()
	w.known = w.look() == nil
	return w.known
}

// look fills in the pages' host addresses. It gives a window that lacks a
// frame, or nil. The caller is in a Section.
func (w *Windows) look() *Window {
	for i := range w.list {
		x := &w.list[i]
		first := x.gpa &^ pageMask
		for j := range x.pages {
			b, ok := w.space.View(first+GPA(j)<<pageShift, uint64(Page4K))
			if !ok {
				return x
			}
			x.pages[j] = pageOf(b)
		}
	}
	return nil
}
