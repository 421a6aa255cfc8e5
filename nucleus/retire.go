package nucleus

import "sync/atomic"

// Frames whose memory has failed. They are noted without a lock, from any context,
// and leave the allocator when the block that they are in is freed or would be given
// out.

const maxRetired = 64

var (
	retired  [maxRetired]atomic.Uint64 // addresses, from the first on; 0 where there is none yet
	nRetired atomic.Uint32
)

// retire notes the frame at p. Beyond maxRetired the machine needs new memory
// anyway, and the frame stays in use.
func retire(p phys) {
	for i := range retired {
		if retired[i].CompareAndSwap(0, uint64(p)) {
			nRetired.Add(1)
			return
		}
		if retired[i].Load() == uint64(p) {
			return
		}
	}
}

// nextRetired returns the first retired frame in [from, to), or to.
func nextRetired(from, to phys) phys {
	for i := range retired {
		p := phys(retired[i].Load())
		if p == 0 {
			break
		}
		if p >= from && p < to {
			to = p
		}
	}
	return to
}

// sound reports whether the block p has no retired frame. Almost always there is none in the whole
// machine.
func sound(p phys, order uint) bool {
	if nRetired.Load() == 0 {
		return true
	}
	end := p + phys(pageSize)<<order
	return nextRetired(p, end) == end
}

// freeSound frees what is sound of the block p, which nobody has.
func freeSound(p phys, order uint) {
	for end := p + phys(pageSize)<<order; p < end; p += pageSize {
		bad := nextRetired(p, end)
		freeRange(p, bad)
		if p = bad; p < end {
			frameTotal.Add(^uint64(0))
		}
	}
}
