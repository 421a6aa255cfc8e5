package memorytest

import (
	"sync/atomic"
	"unsafe"

	"ringo/memory"
)

// Faulty is an Arena that can panic at one look-up of a frame.
type Faulty struct {
	*Arena
	countdown atomic.Int64 // the look-up that takes it to 0 panics
}

// Pointer implements memory.PageAllocator.
func (f *Faulty) Pointer(h memory.HPA) unsafe.Pointer {
	if f.countdown.Add(-1) == 0 {
		panic("a fault in the look-up of a frame")
	}
	return f.Arena.Pointer(h)
}

// PanicAfter calls action, in which one look-up panics after so many sound ones. It recovers, and reports whether the
// action has come that far.
func (f *Faulty) PanicAfter(sound int, action func()) (panicked bool) {
	f.countdown.Store(int64(sound) + 1)
	defer func() {
		if panicked = f.countdown.Swap(0) <= 0; panicked {
			_ = recover()
		}
	}()
	action()
	return false
}
