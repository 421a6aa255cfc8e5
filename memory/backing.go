package memory

import (
	"errors"
	"fmt"
)

// Errors of paging.
var (
	// ErrPaging says that a page is on its way into RAM. It is an ErrNoFrames: try again.
	ErrPaging = fmt.Errorf("the page is not in RAM yet: %w", ErrNoFrames)
	// ErrLost says that the only copy of a page cannot be read.
	ErrLost = errors.New("the content of the page is lost")
	// ErrAborted ends the accesses that wait while their VM stops.
	ErrAborted = errors.New("the wait for guest memory was aborted")
	// ErrIncompressible is a Store's answer to a page that would save too little.
	ErrIncompressible = errors.New("the page does not compress")
	// ErrNoExtent says that a Swap takes pages only of chunks that have an extent already.
	ErrNoExtent = errors.New("the VM's share of swap is used up")
)

// Backing supplies the frames of a dynamic Space, and stores its evicted pages.
type Backing struct {
	Frames FrameSource
	// Records supplies frames for the records of pages that may be evicted. Nil leaves them on the heap.
	Records PageAllocator
	Store   Store // nil: nothing is compressed
	Swap    Swap  // nil: nothing is swapped
	// Resize is asked before the hot-added memory grows to so many bytes, and may refuse. It is
	// also told when that has shrunk. Nil allows all.
	Resize func(plugged uint64) error
	// PinQuota is how many bytes the requests of all devices may pin together; see Pins.Reserve.
	PinQuota uint64
	// Workers is how many goroutines an eviction may use; 0 means one.
	Workers int
}

// FrameSource is the allocator of a dynamic Space. After it has refused a frame of 4 KiB, it
// calls Space.Wake when another try may succeed.
type FrameSource interface {
	PageAllocator
	// Overdraw allocates a frame of 4 KiB, and may take it from the node's emergency reserve.
	Overdraw() (HPA, error)
}

// Handle names a page in a Store. It has at most HandleBits bits.
type Handle uint64

// HandleBits is the width of a Handle.
const HandleBits = 64 - recordFrame

// Store keeps compressed pages of one Space in RAM. Its methods never wait for I/O or frames, and
// may be called at the same time.
type Store interface {
	// Put fails with ErrIncompressible, or with ErrNoFrames if the store is full.
	Put(page []byte) (Handle, error)
	Get(h Handle, page []byte) error
	Free(h Handle)
}

// SwapReadPages is the most that one Swap.Read asks for.
const SwapReadPages = 32

// Swap keeps pages of one Space on a disk. Each chunk of 2 MiB has an extent, in which each page
// has a fixed slot. No method waits. A done function is called once, on a goroutine that holds no
// lock of the caller and perhaps before the method has returned; it does not block.
type Swap interface {
	// Begin prepares a write of up to so many pages of a chunk, and gives the chunk an extent. It
	// fails with ErrNoExtent, or with another error while no write is possible. A chunk has one
	// write at a time.
	Begin(chunk GPA, pages int) (SwapWrite, error)
	// Read reads consecutive pages of one chunk, as the last finished write has left them. p is
	// valid during done. Transient errors are retried, so an error means that the data is lost, or
	// that the chunk was written or released meanwhile.
	Read(g GPA, pages int, done func(p []byte, err error))
	// Release frees the chunk's extent, if it has one, once its I/O has completed.
	Release(chunk GPA)
}

// SwapWrite collects the pages of one write.
type SwapWrite interface {
	// Room is the number of pages that it takes, at least 1.
	Room() int
	// Add copies a page. Addresses ascend.
	Add(g GPA, page []byte)
	// Start writes what was added, which may be nothing. It must be called.
	Start(done func(error))
}

// NewDynamicSpace makes the memory of a VM whose pages may be evicted. It keeps a record and an age for each 4 KiB that
// was touched.
func NewDynamicSpace(b Backing, stage2 Stage2, slots []Slot) (*Space, error) {
	s, err := NewSpace(b.Frames, stage2, nil, 0)
	if err != nil {
		return nil, err
	}
	s.pager.backing, s.frames.source, s.waiters.dynamic = &b, b.Frames, true
	s.pager.records.frames = b.Records
	s.SetPinQuota(b.PinQuota)
	if stage2 != nil && stage2.TracksAccess() {
		s.reclaimer.tracker = stage2
	}
	return s, s.addSlots(slots)
}

// Dynamic reports whether pages of the Space may be evicted.
func (s *Space) Dynamic() bool { return s.pager.backing != nil }
