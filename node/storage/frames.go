package storage

import (
	"fmt"

	"ringo/memory"
	"ringo/node/admission"
)

// diskFrames are the frames of RAM disks. They come out of unreserved memory, so that a guest that
// fills its disk takes nothing from other VMs.
type diskFrames struct {
	memory.PageAllocator
	admission *admission.Controller
}

// Alloc gives a frame if the node has it to spare.
func (f diskFrames) Alloc(s memory.PageSize) (memory.HPA, error) {
	if !f.admission.ReserveFrames(uint64(s)) {
		return 0, fmt.Errorf("a RAM disk wants more than the node has free: %w", memory.ErrNoFrames)
	}
	a, err := f.PageAllocator.Alloc(s)
	if err != nil {
		f.admission.ReleaseFrames(uint64(s))
	}
	return a, err
}

// Free gives a frame back.
func (f diskFrames) Free(a memory.HPA, s memory.PageSize) {
	f.PageAllocator.Free(a, s)
	f.admission.ReleaseFrames(uint64(s))
}
