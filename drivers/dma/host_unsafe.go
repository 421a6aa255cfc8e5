package dma

import (
	"unsafe"

	"ringo/memory"
	"ringo/nucleus"
	"ringo/nucleus/reg"
)

// Host is the machine's own memory.
var Host Memory = host{}

type host struct{}

func (host) Alloc(n int, limit uint64) (Block, error) {
	a, err := nucleus.AllocBelow(uint64(n), limit)
	if err != nil {
		return Block{}, err
	}
	p := (*byte)(nucleus.Frames().Pointer(a))
	return Block{Bytes: unsafe.Slice(p, n), Addr: uint64(a)}, nil
}

func (host) Free(b Block) { nucleus.FreeContiguous(memory.HPA(b.Addr), uint64(len(b.Bytes))) }

func (host) Addr(p []byte) (addr uint64, n int) {
	a, follow := nucleus.PhysOf(unsafe.Pointer(unsafe.SliceData(p)))
	return uint64(a), int(min(follow, uint64(len(p))))
}

func (host) Windows(int, uint64, uint64) (Windows, error) { return nil, nil }

func (host) Strayed() bool { return false }

// View returns memory as an array of records that a device knows. T holds numbers
// only, without padding, and is at home in any memory of Alloc.
func View[T any](b []byte) []T {
	var one T
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/int(unsafe.Sizeof(one)))
}

// WriteBack writes records from the processor's caches to memory, for what does not look
// into those.
func WriteBack[T any](records []T) {
	var one T
	reg.WriteLines(unsafe.Pointer(unsafe.SliceData(records)), uintptr(len(records))*unsafe.Sizeof(one))
}
