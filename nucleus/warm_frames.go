package nucleus

import (
	"sync/atomic"
	"unsafe"
)

// The frame table stays in place through a warm restart. Beside the marks of free blocks it then has two others, each with
// the order of its block.
const (
	// headHeld says that the next start must not free the block. Until then it has its owner.
	headHeld = 0x20
	// headKept says that the last start has held the block, and that nobody has claimed it yet.
	headKept = 0x40

	orderMask = 0x1f
	eachByte  = 0x0101010101010101
	// perWord is the memory whose marks fill a word.
	perWord = 8 * pageSize
)

// frameKept counts the frames in kept blocks.
var frameKept atomic.Uint64

// initFirstFrames lets a warm start allocate the page tables by which it reaches the frame table.
func initFirstFrames() {
	frameTop = min(ramTop(), lowTop)
	frameByte = physPtr(warm.base + warmFrameTable)
	clearBytes(frameByte, uintptr(frameBytes(frameTop)))
	addFrames(warm.base+warmFirstFrames, warm.base+warmSize)
}

// adoptFrames goes on with the last start's frame table, and frees all RAM but the blocks that it has held. What is left of
// the first frames is dropped: no guest may get them.
func adoptFrames() {
	r := root()
	freeHead[0] = [maxOrder + 1]phys{}
	frameTotal.Store(0)
	frameFree.Store(0)
	frameByte, frameTop = physPtr(r.frameTable.from), r.frameTop
	if r.records == 0 {
		clearBytes(frameByte, uintptr(frameBytes(frameTop)))
	} else {
		keepHeld()
	}
	eachFree(addUnkept)
}

// noteFrameTable tells later starts where the frame table is.
func noteFrameTable() {
	if warm.base != 0 {
		at := phys(frameByte - directOff)
		root().frameTable, root().frameTop = span{at, at + frameBytes(frameTop)}, frameTop
	}
}

// keepHeld forgets the free blocks, and turns the held ones into kept ones.
func keepHeld() {
	for at, end := frameByte, frameByte+uintptr(frameBytes(frameTop)); at < end; at += 8 {
		if marks := load64(at); marks != 0 {
			marks &^= marks & (headFree * eachByte) >> 7 * 0xff
			held := marks & (headHeld * eachByte)
			store64(at, marks&^held|held<<1)
		}
	}
}

// nextMarked returns the first held or kept block in [p, end), or end.
func nextMarked(p, end phys) phys {
	const marked = headHeld | headKept
	for p < end && *headByte(p)&marked == 0 {
		p += pageSize
		for p%perWord == 0 && p < end && wordOfMarks(p)&(marked*eachByte) == 0 {
			p += perWord
		}
	}
	return min(p, end)
}

// wordOfMarks returns the marks of eight frames. p is a multiple of perWord.
func wordOfMarks(p phys) uint64 { return *(*uint64)(unsafe.Pointer(headByte(p))) }

// endOfKeptPages returns the end of the run of kept blocks of one page that begins at p, or end.
func endOfKeptPages(p, end phys) phys {
	for p < end && *headByte(p) == headKept {
		p += pageSize
		for p%perWord == 0 && p < end && wordOfMarks(p) == headKept*eachByte {
			p += perWord
		}
	}
	return min(p, end)
}

// addUnkept frees what lies between the kept blocks of a range.
func addUnkept(from, to phys) {
	to = min(to, frameTop)
	kept := uint64(0)
	for from < to {
		next := nextMarked(from, to)
		if next > from {
			addFrames(from, next)
		}
		if next == to {
			break
		}
		if order := *headByte(next) & orderMask; order > 0 {
			from = next + phys(pageSize)<<order
		} else {
			from = endOfKeptPages(next, to)
		}
		kept += uint64(from-next) >> pageShift
	}
	frameKept.Add(kept)
	frameTotal.Add(kept)
}

// sweepStep is how much memory one call of sweepMarks covers, since interrupts are off meanwhile.
const sweepStep = 16 << 20

// sweepMarks frees the kept blocks from an address on, and lets go of the held ones.
func sweepMarks(from phys) {
	end := min(from+sweepStep, frameTop)
	for p := nextMarked(from, end); p < end; p = nextMarked(p+pageSize, end) {
		frameLock.lock() // the owner of a held block may free it meanwhile
		mark := *headByte(p)
		if mark&headFree == 0 {
			*headByte(p) = 0
		}
		frameLock.unlock()
		if mark&headKept != 0 {
			order := uint(mark & orderMask)
			frameKept.Add(-(1 << order))
			freeBlock(p, order)
		}
	}
}
