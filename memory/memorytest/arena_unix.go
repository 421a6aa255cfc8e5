//go:build unix

package memorytest

import (
	"fmt"
	"syscall"

	"ringo/memory"
)

// NewArena makes an arena of size bytes of anonymous memory, which must be a
// multiple of 2 MiB. Linux gives memory as it is touched.
func NewArena(size uint64) (*Arena, error) {
	if size == 0 || size&largeMask != 0 || size > maxSize {
		return nil, fmt.Errorf("arena of %d bytes: %w", size, memory.ErrAlignment)
	}
	mem, err := syscall.Mmap(-1, 0, int(size), syscall.PROT_READ|syscall.PROT_WRITE,
		syscall.MAP_PRIVATE|syscall.MAP_ANON|syscall.MAP_NORESERVE)
	if err != nil {
		return nil, fmt.Errorf("arena of %d bytes: %w", size, err)
	}
	return &Arena{mem: mem, unmap: syscall.Munmap, blocks: make([]arenaBlock, size>>largeShift)}, nil
}
