package vm

import (
	"fmt"
	"sync/atomic"

	"ringo/hv/ft"
)

// CheckpointBuffers is the host memory that is reserved for one end of a stream of checkpoints. Without it, a node that
// runs short of memory later would drop the secondary. Its methods accept nil.
type CheckpointBuffers struct {
	vm    *VM
	bytes atomic.Uint64 // 0 after release
}

// reserveCheckpoints reserves them for the "primary" or the "secondary". Its error may be shown on the other node.
func (v *VM) reserveCheckpoints(side string) (*CheckpointBuffers, error) {
	bytes := ft.BufferMemory(v.Definition().TotalMemory())
	if err := v.manager.env.Memory.Reserve(0, bytes, v.heap); err != nil {
		return nil, fmt.Errorf("VM %s: the %s's node has no memory for %d MiB of checkpoints: %w", v.Name(), side, bytes>>20, err)
	}
	b := &CheckpointBuffers{vm: v}
	b.bytes.Store(bytes)
	return b, nil
}

// Bytes returns the value for ft.Options.Reserved.
func (b *CheckpointBuffers) Bytes() uint64 {
	if b == nil {
		return 0
	}
	return b.bytes.Load()
}

// release may be called more than once.
func (b *CheckpointBuffers) release() {
	if b != nil {
		b.vm.manager.env.Memory.Release(0, b.bytes.Swap(0), b.vm.heap)
	}
}
