package nucleus

import (
	"math/bits"
	"sync/atomic"
	"unsafe"

	"ringo/memory"
	"ringo/nucleus/reg"
)

// The frame allocator: a buddy system over all RAM, in blocks of 4 KiB << order
// up to 1 GiB. A free block's links lie in the block itself, reached through
// the direct map; beside that one byte per frame says whether a free block
// begins there.

type phys = memory.HPA

const (
	pageShift = 12
	pageSize  = 1 << pageShift
	maxOrder  = 18
	headFree  = 0x80
)

// directBase is the address of host-physical 0 in the direct map.
const directBase = 0xffff800000000000

// directOff is directBase once the nucleus runs on its own tables; before, the
// boot trampoline maps the low 4 GiB one to one.
var directOff uintptr

func physPtr(p phys) uintptr { return directOff + uintptr(p) }

type freeLinks struct{ next, prev phys }

var (
	frameLock  spinlock
	freeHead   [maxNodes][maxOrder + 1]phys // by node (numa.go)
	frameByte  uintptr                      // address of the byte array
	frameTop   phys                         // first address beyond the array
	frameTotal atomic.Uint64
	frameFree  atomic.Uint64 // in frames
)

func links(p phys) *freeLinks { return (*freeLinks)(unsafe.Pointer(physPtr(p))) }

func headByte(p phys) *uint8 {
	return (*uint8)(unsafe.Pointer(frameByte + uintptr(p>>pageShift)))
}

func pushFree(p phys, order uint) {
	l, head := links(p), &freeHead[nodeOf(p)][order]
	l.prev, l.next = 0, *head
	if l.next != 0 {
		links(l.next).prev = p
	}
	*head = p
	*headByte(p) = headFree | uint8(order)
}

func takeFree(p phys, order uint) {
	l := links(p)
	if l.prev != 0 {
		links(l.prev).next = l.next
	} else {
		freeHead[nodeOf(p)][order] = l.next
	}
	if l.next != 0 {
		links(l.next).prev = l.prev
	}
	*headByte(p) = 0
}

// allocBlock takes a block of 4 KiB << order, or returns 0. Its contents are
// undefined.
func allocBlock(order uint) phys { return allocBelow(order, 0) }

// allocBelow allocates a block that ends at or below limit, for devices that do not reach all of memory; 0 is no limit.
func allocBelow(order uint, limit phys) phys {
	for {
		p := takeBelow(order, limit)
		if p == 0 || sound(p, order) {
			return p
		}
		freeSound(p, order)
	}
}

// takeAny takes a block from the free lists, as near to the calling CPU as there is one.
func takeAny(order uint) phys {
	if order > maxOrder {
		return 0
	}
	near := &numa.order[here()]
	frameLock.lock()
	for i := uint32(0); i == 0 || i < numa.count; i++ {
		free := &freeHead[near[i]]
		for o := order; o <= maxOrder; o++ {
			if p := free[o]; p != 0 {
				splitFree(p, o, order)
				frameLock.unlock()
				return p
			}
		}
	}
	frameLock.unlock()
	return 0
}

// splitFree takes the block p of order o and frees what is beyond the first part,
// of the order wanted.
func splitFree(p phys, o, order uint) {
	takeFree(p, o)
	for o > order {
		o--
		pushFree(p+phys(pageSize)<<o, o)
	}
	frameFree.Store(frameFree.Load() - 1<<order)
	if numa.count != 0 {
		n := &numa.free[nodeOf(p)]
		n.Store(n.Load() - 1<<order)
	}
}

// takeBelow takes a block below limit. It looks where such a block could begin,
// largest first, so the time it takes does not depend on the lists.
func takeBelow(order uint, limit phys) phys {
	if limit == 0 || limit >= frameTop || order > maxOrder {
		return takeAny(order)
	}
	frameLock.lock()
	for o := uint(maxOrder); o >= order && o <= maxOrder; o-- {
		for p := phys(0); p+phys(pageSize)<<order <= limit; p += phys(pageSize) << o {
			if *headByte(p) == headFree|uint8(o) {
				splitFree(p, o, order)
				frameLock.unlock()
				return p
			}
		}
	}
	frameLock.unlock()
	return 0
}

// freeBlock frees a block of allocBlock with the same order.
func freeBlock(p phys, order uint) {
	if sound(p, order) {
		putFree(p, order)
	} else {
		freeSound(p, order)
	}
}

// putFree puts a block into the free lists, joined with its neighbours.
func putFree(p phys, order uint) {
	frameLock.lock()
	frameFree.Store(frameFree.Load() + 1<<order)
	if numa.count != 0 {
		n := &numa.free[nodeOf(p)]
		n.Store(n.Load() + 1<<order)
	}
	for order < maxOrder {
		buddy := p ^ phys(pageSize)<<order
		if buddy >= frameTop || *headByte(buddy) != headFree|uint8(order) || nodeOf(buddy) != nodeOf(p) {
			break
		}
		takeFree(buddy, order)
		p &^= phys(pageSize) << order
		order++
	}
	pushFree(p, order)
	frameLock.unlock()
}

// allocFrame takes one zeroed frame of 4 KiB, or returns 0.
func allocFrame() phys { return allocZeroed(0) }

func allocZeroed(order uint) phys {
	p := allocBlock(order)
	if p != 0 {
		reg.ClearPage(physPtr(p), pageSize<<order)
	}
	return p
}

// orderFor is the smallest order whose block holds n bytes.
func orderFor(n uint64) uint {
	if n <= pageSize {
		return 0
	}
	return uint(bits.Len64((n - 1) >> pageShift))
}

// addFrames makes [from, to) free, in the largest aligned blocks.
func addFrames(from, to phys) {
	from = (from + pageSize - 1) &^ (pageSize - 1)
	to &^= pageSize - 1
	if to = min(to, frameTop); from < to {
		frameTotal.Add(uint64(to-from) >> pageShift)
		freeRange(from, to)
	}
}

// freeRange puts whole frames into the free lists.
func freeRange(from, to phys) {
	for from < to {
		o := uint(bits.TrailingZeros64(uint64(from))) - pageShift
		if o > maxOrder {
			o = maxOrder
		}
		for from+phys(pageSize)<<o > to {
			o--
		}
		putFree(from, o)
		from += phys(pageSize) << o
	}
}
