package ft

import (
	"ringo/hv"
	"ringo/memory/budget"
)

// BufferMemory returns the host memory that one checkpoint of a VM with so much memory can need, on either side. That is
// the hot pages, the new ones, and a sixteenth more for the records' headers and the devices' state. The primary's cache
// is not counted: it gives way when the node is short of memory.
func BufferMemory(vmMemory uint64) uint64 {
	pages := min(vmMemory, (cachePages+hv.MaxNewPages)*pageSize)
	return pages + pages/16
}

// buffers is the account of one Run. It charges Options.Heap only for what exceeds Options.Reserved.
type buffers struct {
	heap     *budget.Account
	reserved uint64
	used     uint64
}

func (o *Options) newBuffers() *buffers { return &buffers{heap: o.Heap, reserved: o.Reserved} }

// charged returns the part of so many bytes that is not reserved.
func (b *buffers) charged(used uint64) uint64 { return used - min(used, b.reserved) }

func (b *buffers) take(n uint64) bool {
	if more := b.charged(b.used+n) - b.charged(b.used); more > 0 && !b.heap.Take(more) {
		return false
	}
	b.used += n
	return true
}

func (b *buffers) give(n uint64) {
	b.heap.Give(b.charged(b.used) - b.charged(b.used-n))
	b.used -= n
}

func (b *buffers) giveAll() { b.give(b.used) }
