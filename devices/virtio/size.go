package virtio

import "ringo/devices/dma"

// Heap that the transport takes, in bytes and rounded up.
const (
	deviceBytes = 4 << 10 // registers, PCI function, MSI-X table
	queueBytes  = 3 << 10 // a Queue with its timers and windows
	chainBytes  = 224     // a Chain without its buffers, and its places in the queue's lists
	bufferBytes = 16      // a Buffer, or a descriptor of an indirect table
)

// Load is the most that a Model has of one queue.
type Load struct {
	Chains  int    // that it holds at a time
	Buffers int    // of one chain: Type.Chain
	Request uint64 // bytes of a Chain.Request without its slices
	Slices  uint64 // bytes that it passes to Chain.Charge
}

// HostMemory is the heap that a device with such queues needs to make progress whatever its
// driver does. Anything more is borrowed from Host.Budget.
func HostMemory(queues ...Load) uint64 {
	n := uint64(deviceBytes)
	for _, l := range queues {
		// The last chain may pass the allowance. Both of its lists may have grown to twice
		// their length, and the queue has a copy of its indirect table.
		last := 5*uint64(l.Buffers)*bufferBytes + l.Slices
		n += queueBytes + dma.Allowance + last + uint64(l.Chains+1)*(chainBytes+l.Request)
	}
	return n
}
