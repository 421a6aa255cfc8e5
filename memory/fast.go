package memory

// The accessors here never wait, lock or allocate. They fail where the memory
// is not present, and the caller falls back on ReadAt, WriteAt or Fault.

// Load64 reads 8 bytes at g, which must be aligned to 8, at once.
func (s *Space) Load64(g GPA) (uint64, bool) {
	section := s.Enter()
	defer s.Leave(section)
	if h, _, _, ok := s.translate(g); ok && g&7 == 0 {
		return s.frames.word64(h).Load(), true
	}
	if sl, home := s.slots.aperture(g); sl != nil {
		return s.Load64(home)
	}
	return 0, false
}

// Load32 reads 4 bytes at g, which must be aligned to 4, at once.
func (s *Space) Load32(g GPA) (uint32, bool) {
	section := s.Enter()
	defer s.Leave(section)
	if h, _, _, ok := s.translate(g); ok && g&3 == 0 {
		return s.frames.word32(h).Load(), true
	}
	return 0, false
}

// CompareAndSwap64 replaces the aligned 8 bytes at g if they are old, as a
// locked instruction does. ok is false if they are not present RAM.
func (s *Space) CompareAndSwap64(g GPA, old, new uint64) (swapped, ok bool) {
	section := s.Enter()
	defer s.Leave(section)
	g = s.slots.home(g)
	h, _, sl, ok := s.translate(g)
	if !ok || sl.ReadOnly || g&7 != 0 {
		return false, false
	}
	if swapped = s.frames.word64(h).CompareAndSwap(old, new); swapped {
		s.logs.mark(g, 8)
	}
	return swapped, true
}

// View returns the n bytes at g in place and read-only, if they are present and within one frame. The
// caller is in a Section, and the bytes are good until it ends. The guest may change them meanwhile:
// copy what is to be checked.
func (s *Space) View(g GPA, n uint64) ([]byte, bool) {
	h, left, _, ok := s.translate(g)
	if !ok || n > left {
		return nil, false
	}
	return s.frames.bytes(h, n), true
}

// Spot is a few bytes of writable RAM. It is good until the Section ends in which it was found, even
// if its page begins to be evicted.
type Spot struct {
	Bytes []byte // to read
	gpa   GPA
}

// Locate finds n bytes of guest memory like View, for a caller that writes them with Put.
func (s *Space) Locate(g GPA, n uint64) (Spot, bool) {
	h, left, sl, ok := s.translate(g)
	if !ok || n > left || sl.ReadOnly {
		return Spot{}, false
	}
	return Spot{s.frames.bytes(h, n), g}, true
}

// Put writes p to a Spot, off bytes behind its start.
func (s *Space) Put(to Spot, off int, p []byte) {
	s.logs.mark(to.gpa+GPA(off), uint64(copy(to.Bytes[off:], p)))
}

// Generation changes when frames are freed. What View gave in a Section is
// good in a later one too if Generation is the same in both, because frames
// are freed only after it has changed and the Sections open then have ended.
func (s *Space) Generation() uint64 { return s.frames.freed.Load() }

// TryRead reads guest memory without waiting. It reports false if a page is not present.
func (s *Space) TryRead(p []byte, a GPA) bool {
	section := s.Enter()
	defer s.Leave(section)
	for len(p) > 0 {
		h, left, _, ok := s.translate(a)
		if !ok {
			return false
		}
		n := copy(p, s.frames.bytes(h, min(left, uint64(len(p)))))
		p, a = p[n:], a+GPA(n)
	}
	return true
}

// TryWrite writes guest memory without waiting. It reports false if a page is not present or may not be written; the
// bytes before that page have been written then.
func (s *Space) TryWrite(p []byte, a GPA) bool {
	section := s.Enter()
	defer s.Leave(section)
	for len(p) > 0 {
		h, left, sl, ok := s.translate(a)
		if !ok || sl.ReadOnly {
			return false
		}
		n := copy(s.frames.bytes(h, min(left, uint64(len(p)))), p)
		s.logs.mark(a, uint64(n))
		p, a = p[n:], a+GPA(n)
	}
	return true
}
