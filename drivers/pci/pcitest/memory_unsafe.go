package pcitest

import (
	"fmt"
	"sync"
	"sync/atomic"
	"unsafe"

	"ringo/drivers/dma"
)

// Memory lets fake devices access the memory of this process. Its physical addresses are virtual addresses plus an
// offset, which exposes code that confuses the two. Devices can reach only the pages that a driver has asked about.
type Memory struct {
	Limit uint64 // the limit passed to the last Alloc

	mu     sync.Mutex
	pages  map[uint64]bool // that devices may reach
	blocks map[uint64][]byte
	// confined says that there are windows. Behind has what they show, by page.
	confined   bool
	behind     map[uint64]behind
	nextWindow uint64
	stray      atomic.Bool
	// Fail makes the next so many calls of Alloc fail.
	Fail int
}

const (
	distance = 1 << 50
	pageSize = 4096
)

var _ dma.Memory = (*Memory)(nil)

// NewMemory returns memory of which nothing is in use.
func NewMemory() *Memory {
	return &Memory{pages: map[uint64]bool{}, blocks: map[uint64][]byte{}, confined: confined.Load(), behind: map[uint64]behind{}}
}

// Alloc implements dma.Memory. Every address is below every limit.
func (m *Memory) Alloc(n int, limit uint64) (dma.Block, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Limit = limit
	if m.Fail > 0 {
		m.Fail--
		return dma.Block{}, fmt.Errorf("%d bytes: the test leaves no memory", n)
	}
	align := pageSize
	for align < n {
		align *= 2
	}
	whole := make([]byte, n+align)
	skip := -int(uintptr(unsafe.Pointer(&whole[0]))) & (align - 1)
	b := whole[skip : skip+n : skip+n]
	addr := uint64(uintptr(unsafe.Pointer(&b[0]))) + distance
	for off := 0; off < n; off += pageSize {
		m.pages[(addr+uint64(off))/pageSize] = true
	}
	m.blocks[addr] = b
	return dma.Block{Bytes: b, Addr: addr}, nil
}

// Free implements dma.Memory.
func (m *Memory) Free(b dma.Block) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.blocks[b.Addr] == nil {
		panic("a block is freed that is not there")
	}
	delete(m.blocks, b.Addr)
	for off := 0; off < len(b.Bytes); off += pageSize {
		delete(m.pages, (b.Addr+uint64(off))/pageSize)
	}
}

// Blocks is how many blocks are not freed.
func (m *Memory) Blocks() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.blocks)
}

// Addr implements dma.Memory. No two pages follow each other.
func (m *Memory) Addr(p []byte) (addr uint64, n int) {
	addr = uint64(uintptr(unsafe.Pointer(unsafe.SliceData(p)))) + distance
	m.mu.Lock()
	if !m.confined {
		m.pages[addr/pageSize] = true
	}
	m.mu.Unlock()
	return addr, int(min(uint64(len(p)), pageSize-addr%pageSize))
}

// At is memory as a device sees it: n bytes within one page. It panics where no
// driver has shown memory to its device.
//
//go:nocheckptr
func (m *Memory) At(addr uint64, n int) []byte {
	m.mu.Lock()
	known := m.pages[addr/pageSize]
	if b := m.behind[addr/pageSize]; b.shown {
		addr, known = b.page*pageSize+addr%pageSize, true
	}
	m.mu.Unlock()
	if !known || addr%pageSize+uint64(n) > pageSize {
		panic(fmt.Sprintf("a device uses %d bytes at %#x, which nobody gave it", n, addr))
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(uintptr(addr-distance))), n)
}
