package memory

import (
	"sync/atomic"
	"unsafe"
)

// page is the host address of a page of guest memory.
type page unsafe.Pointer

func pageOf(b []byte) page { return page(unsafe.Pointer(&b[0])) }

// at is the host address of off. The slice's bounds keep it inside the window's
// pages, and an aligned access does not leave its page. The caller is between
// Open and Leave, so the frame is still there.
//
// The guest chooses off, and the caller uses what it reads as an address. The mask keeps a speculative read in the window.
func (w *Window) at(off uint64) unsafe.Pointer {
	a := w.skew + off
	return unsafe.Add(unsafe.Pointer(w.pages[a>>pageShift&w.indexMask]), a&pageMask)
}

// The accessors take an offset whose guest-physical address is aligned to the
// access. Loads and stores of 32 and 64 bits are ordered as Go's atomics are.

// Load64 reads 8 bytes.
func (w *Window) Load64(off uint64) uint64 { return (*atomic.Uint64)(w.at(off)).Load() }

// LoadPair reads 16 bytes, the second half first: what the guest wrote before that is there too.
func (w *Window) LoadPair(off uint64) (first, second uint64) {
	pair := (*[2]atomic.Uint64)(w.at(off))
	second = pair[1].Load()
	return pair[0].Load(), second
}

// Load32 reads 4 bytes.
func (w *Window) Load32(off uint64) uint32 { return (*atomic.Uint32)(w.at(off)).Load() }

// Load16 reads 2 bytes, as part of the aligned 4 around them.
func (w *Window) Load16(off uint64) uint16 {
	shift := (w.skew + off) & 2
	return uint16((*atomic.Uint32)(unsafe.Add(w.at(off), -int(shift))).Load() >> (8 * shift))
}

// Store64 writes 8 bytes.
func (w *Window) Store64(off, v uint64) {
	(*atomic.Uint64)(w.at(off)).Store(v)
	w.mark(off, 8)
}

// Store32 writes 4 bytes.
func (w *Window) Store32(off uint64, v uint32) {
	(*atomic.Uint32)(w.at(off)).Store(v)
	w.mark(off, 4)
}

// Put64 writes 8 bytes that the guest reads only after a later Store64 or Store32. It is
// neither atomic nor logged: the caller calls Mark before it leaves the Section.
//
//go:norace
func (w *Window) Put64(off, v uint64) { *(*uint64)(w.at(off)) = v }

// Put32 writes 4 bytes; see Put64.
//
//go:norace
func (w *Window) Put32(off uint64, v uint32) { *(*uint32)(w.at(off)) = v }

// Mark records the whole window in the dirty logs.
func (w *Window) Mark() { w.mark(0, w.size) }

// Store16 writes 2 bytes. Go has no atomic of that size, and the bytes beside
// them may be the guest's; a processor stores them at once all the same.
//
//go:norace
func (w *Window) Store16(off uint64, v uint16) {
	*(*uint16)(w.at(off)) = v
	w.mark(off, 2)
}

// mark records a write in the dirty logs.
func (w *Window) mark(off, n uint64) {
	if w.space.logs.views.Load() != nil {
		w.space.logs.mark(w.gpa+GPA(off), n)
	}
}

// bytes are n bytes at a, which the caller has found to be in the frame. It is in
// a Section in which that is still the guest's. The mask keeps a speculative read in the frame too.
func (f *recentFrame) bytes(a GPA, n int) []byte {
	return (*[Page2M]byte)(unsafe.Add(unsafe.Pointer(f.start), uint64(a)&(f.size-1)))[:n:n]
}

// Pairs is a view of guest memory from Cached as pairs of words, such as descriptors. It leaves out
// an incomplete one.
func Pairs(b []byte) [][2]uint64 {
	return (*[Page2M / 16][2]uint64)(unsafe.Pointer(unsafe.SliceData(b)))[: len(b)/16 : len(b)/16]
}
