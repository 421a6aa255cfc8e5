package memory

import "fmt"

// rangeError names an access that failed.
func rangeError(what string, g GPA, n uint64, err error) error {
	return fmt.Errorf("%s of %#x bytes at GPA %#x: %w", what, n, uint64(g), err)
}

// translate finds the host address of g and how many bytes of the frame
// follow. The caller is in a Section.
func (s *Space) translate(g GPA) (h HPA, left uint64, sl *slot, ok bool) {
	if sl = s.slots.find(g); sl == nil {
		return 0, 0, nil, false
	}
	f, ok := sl.chunk(g).frameOf(g)
	if !ok {
		return 0, 0, sl, false
	}
	off := g - f.gpa
	return f.hpa + HPA(off), uint64(f.size) - uint64(off), sl, true
}

// ReadAt fills p from guest memory at a. A page that was never touched reads
// as zeros and gets no frame, nor does a whole page that is compressed or in swap.
func (s *Space) ReadAt(p []byte, a GPA) error { return s.ReadAtUnless(p, a, nil) }

// ReadAtUnless reads guest memory like ReadAt, but can give up. While it waits for a page it calls abort four times a
// second, and fails with the first error that abort returns.
func (s *Space) ReadAtUnless(p []byte, a GPA, abort func() error) error {
	for len(p) > 0 {
		at := a
		n, sl := s.readSome(p, at)
		if sl == nil {
			at = s.slots.home(a)
			n, sl = s.readSome(p, at)
		}
		if sl == nil {
			return rangeError("read", a, uint64(len(p)), s.reason())
		}
		if n == 0 {
			s.pager.gap(gapMissed)
			var err error
			if n, err = s.readMissing(sl, p, at, abort); err != nil {
				return rangeError("read", a, uint64(len(p)), err)
			}
		}
		p, a = p[n:], a+GPA(n)
	}
	return nil
}

// readSome reads up to the end of one frame; 0 if there is none. The slot is nil if a is not RAM.
func (s *Space) readSome(p []byte, a GPA) (int, *slot) {
	section := s.Enter()
	defer s.Leave(section)
	h, left, sl, ok := s.translate(a)
	if !ok {
		return 0, sl
	}
	return copy(p, s.frames.bytes(h, min(left, uint64(len(p))))), sl
}

// reason returns the error for an address that is not RAM.
func (s *Space) reason() error {
	if s.closed.Load() {
		return ErrClosed
	}
	return ErrNotRAM
}

// WriteAt copies p to guest memory at a, as a device does: a write to ROM is
// ErrReadOnly.
func (s *Space) WriteAt(p []byte, a GPA) error { return s.writeAt(p, a, false) }

// WriteROM writes guest memory on behalf of the VM's owner. Unlike WriteAt it also writes ROM, and plugs the hot-added
// memory that it writes to.
func (s *Space) WriteROM(p []byte, a GPA) error {
	if err := s.hotplug.plugOwned(a, uint64(len(p))); err != nil {
		return err
	}
	return s.writeAt(p, a, true)
}

func (s *Space) writeAt(p []byte, a GPA, rom bool) error {
	for len(p) > 0 {
		n, err := s.writeSome(p, a, rom)
		if err == ErrNotRAM {
			if sl, home := s.slots.aperture(a); sl != nil {
				a = home
				continue
			}
		}
		if err != nil {
			return rangeError("write", a, uint64(len(p)), err)
		}
		if n == 0 {
			if err := s.demand(a); err != nil {
				return rangeError("write", a, uint64(len(p)), err)
			}
			continue
		}
		// The mark comes after the bytes: whoever takes the mark then
		// copies the page with them.
		s.logs.mark(a, uint64(n))
		p, a = p[n:], a+GPA(n)
	}
	return nil
}

// writeSome writes up to the end of one frame; 0 if the page has none.
func (s *Space) writeSome(p []byte, a GPA, rom bool) (int, error) {
	section := s.Enter()
	defer s.Leave(section)
	h, left, sl, ok := s.translate(a)
	switch {
	case sl == nil:
		return 0, ErrNotRAM
	case sl.ReadOnly && !rom:
		return 0, ErrReadOnly
	case !ok:
		return 0, nil
	}
	return copy(s.frames.bytes(h, min(left, uint64(len(p)))), p), nil
}
