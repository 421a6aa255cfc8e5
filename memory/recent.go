package memory

// Recent remembers the frames in which its owner was last, so that a small access
// there costs few instructions: headers and tables of requests lie together. One
// goroutine at a time uses it.
type Recent struct {
	space  *Space
	seen   uint64 // Generation in which the frames were found
	frames [recentFrames]recentFrame
}

// recentFrames is a power of two. A frame's place follows from its 2 MiB.
const recentFrames = 8

// recentFrame is a frame that the guest has; size is 0 if there is none.
type recentFrame struct {
	gpa      GPA
	size     uint64 // 4 KiB or 2 MiB, to which gpa is aligned
	start    page
	readOnly bool
}

// NewRecent makes one that remembers nothing yet.
func (s *Space) NewRecent() *Recent { return &Recent{space: s} }

// ReadAt reads guest memory like Space.ReadAt, through the remembered frames.
func (r *Recent) ReadAt(p []byte, a GPA) error {
	if r.TryRead(p, a) {
		return nil
	}
	return r.space.ReadAt(p, a)
}

// WriteAt writes guest memory like Space.WriteAt, through the remembered frames.
func (r *Recent) WriteAt(p []byte, a GPA) error {
	if r.TryWrite(p, a) {
		return nil
	}
	return r.space.WriteAt(p, a)
}

// TryRead reads what is present and in one frame; false if it is not.
func (r *Recent) TryRead(p []byte, a GPA) bool {
	defer r.space.Leave(r.space.Enter())
	f := r.find(a, uint64(len(p)))
	if f != nil {
		copy(p, f.bytes(a, len(p)))
	}
	return f != nil
}

// TryWrite writes to what is present, in one frame and no ROM; false if it is
// not.
func (r *Recent) TryWrite(p []byte, a GPA) bool {
	defer r.space.Leave(r.space.Enter())
	return r.Poke(p, a)
}

// TryGather writes n bytes without waiting: head, and then pieces. It fails as TryWrite does.
func (r *Recent) TryGather(head []byte, pieces [][]byte, n int, a GPA) bool {
	defer r.space.Leave(r.space.Enter())
	f := r.find(a, uint64(n))
	ok := f != nil && !f.readOnly
	if ok {
		to := f.bytes(a, n)
		to = to[copy(to, head):]
		for _, p := range pieces {
			to = to[copy(to, p):]
		}
		if r.space.logs.views.Load() != nil {
			r.space.logs.mark(a, uint64(n))
		}
	}
	return ok
}

// Peek returns the n bytes at a where they are, to read only, if they are present
// and in one frame; nil if not. The caller is in a Section, and what View says
// holds.
func (r *Recent) Peek(a GPA, n uint64) []byte {
	if f := r.find(a, n); f != nil {
		return f.bytes(a, int(n))
	}
	return nil
}

// Refresh forgets the frames if any was freed since they were found. The caller is in a Section,
// and may use Cached until it ends.
func (r *Recent) Refresh() {
	if now := r.space.Generation(); now != r.seen {
		r.frames, r.seen = [recentFrames]recentFrame{}, now
	}
}

// Cached returns the bytes at a if their frame is remembered. It is the part of Peek that is inlined.
func (r *Recent) Cached(a GPA, n uint64) []byte {
	f := r.place(a)
	if off := uint64(a - f.gpa); off < f.size && n <= f.size-off {
		return f.bytes(a, int(n))
	}
	return nil
}

// CachedByte returns a byte to write, if its frame is remembered and is not ROM; otherwise nil. The caller calls Mark
// after the store.
func (r *Recent) CachedByte(a GPA) *byte {
	if f := r.place(a); uint64(a-f.gpa) < f.size && !f.readOnly {
		return &f.bytes(a, 1)[0]
	}
	return nil
}

// Mark records a store to that byte in the dirty logs.
func (r *Recent) Mark(a GPA) {
	if r.space.logs.views.Load() != nil {
		r.space.logs.mark(a, 1)
	}
}

// Poke writes like TryWrite, for a caller that is in a Section already.
func (r *Recent) Poke(p []byte, a GPA) bool {
	f := r.find(a, uint64(len(p)))
	if f == nil || f.readOnly {
		return false
	}
	copy(f.bytes(a, len(p)), p)
	if len(p) != 0 && r.space.logs.views.Load() != nil {
		r.space.logs.mark(a, uint64(len(p)))
	}
	return true
}

// find is the frame that holds all of [a, a+n), or nil. The caller is in a
// Section.
func (r *Recent) find(a GPA, n uint64) *recentFrame {
	f := r.place(a)
	off := uint64(a - f.gpa)
	if off < f.size && n <= f.size-off && r.seen == r.space.Generation() {
		return f
	}
	return r.look(f, a, n)
}

// place returns the cache entry for the frame behind a.
func (r *Recent) place(a GPA) *recentFrame { return &r.frames[uint64(a)>>largeShift%recentFrames] }

// look finds the frame in the records.
func (r *Recent) look(f *recentFrame, a GPA, n uint64) *recentFrame {
	r.Refresh()
	h, left, sl, ok := r.space.translate(a)
	if !ok || n > left {
		return nil
	}
	before := uint64(a) & (uint64(Page2M) - 1)
	if left <= uint64(Page4K) {
		before = uint64(a) & pageMask
	}
	size := before + left
	*f = recentFrame{a - GPA(before), size, pageOf(r.space.frames.bytes(h-HPA(before), size)), sl.ReadOnly}
	return f
}
