package virtiotest

import (
	"fmt"
	"sync"
	"time"

	"ringo/devices"
	"ringo/devices/clock/clocktest"
	"ringo/devices/pci"
	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/memory/memorytest"
)

// T is what a guest needs of a testing.T or B.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Guest is a machine without processors.
type Guest struct {
	*memory.Space
	MMIO  *devices.Bus
	PCI   *pci.Root
	Clock *clocktest.Fake
	// OnInterrupt, if set, is called with each message, on the thread that signals.
	OnInterrupt func()
	t           T
	free        memory.GPA
	base        memory.GPA // of the Size bytes that Alloc takes from

	mu         sync.Mutex
	interrupts map[uint32]int // by MSI data
	logged     []string
}

// Address map of a Guest.
const (
	Size   = 16 << 20 // RAM, from 0
	window = 0xC000_0000
)

// New makes a guest with RAM and an empty bus.
func New(t T) *Guest {
	t.Helper()
	return newIn(t, newArena(t))
}

func newArena(t T) *memorytest.Arena {
	t.Helper()
	arena, err := memorytest.NewArena(2 * Size)
	if err != nil {
		t.Fatalf("guest: %v", err)
	}
	return arena
}

func newIn(t T, frames memory.PageAllocator) *Guest {
	t.Helper()
	space, err := memory.NewSpace(frames, nil, []memory.Slot{{Name: "ram", Size: Size}}, 0)
	if err != nil {
		t.Fatalf("guest: %v", err)
	}
	return NewOn(t, space)
}

// NewOn creates a guest in the given address space, which must have Size bytes of RAM.
func NewOn(t T, space *memory.Space) *Guest {
	g := &Guest{
		Space: space, MMIO: devices.NewMMIOBus(), Clock: clocktest.NewFake(time.Unix(1e9, 0)), t: t, free: 0x1000,
		interrupts: map[uint32]int{},
	}
	g.PCI = pci.New(pci.Config{MMIO: g.MMIO, MSI: g.message, Low: pci.Window{Start: window, Size: 1 << 28}})
	return g
}

// Host is what the guest's devices are made with.
func (g *Guest) Host() virtio.Host {
	return virtio.Host{Features: AllFeatures(), Memory: g.Space, Clock: g.Clock, Log: g.log}
}

func (g *Guest) log(format string, args ...any) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.logged = append(g.logged, fmt.Sprintf(format, args...))
}

func (g *Guest) message(_ uint64, data uint32) {
	g.mu.Lock()
	g.interrupts[data]++
	g.mu.Unlock()
	if g.OnInterrupt != nil {
		g.OnInterrupt()
	}
}

// Interrupts is how often a vector was signalled since the last call.
func (g *Guest) Interrupts(vector int) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := g.interrupts[uint32(vector)]
	g.interrupts[uint32(vector)] = 0
	return n
}

// Logged is what devices have said.
func (g *Guest) Logged() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.logged
}

// Alloc takes n bytes of RAM for good, at a multiple of 64.
func (g *Guest) Alloc(n int) memory.GPA {
	a := g.free
	g.free += memory.GPA(n+63) &^ 63
	if g.free > g.base+Size {
		g.t.Fatalf("the guest has no %d bytes left", n)
	}
	return a
}

// Put allocates RAM for p and copies it there.
func (g *Guest) Put(p []byte) virtio.Buffer {
	b := virtio.Buffer{GPA: g.Alloc(len(p)), Len: uint64(len(p))}
	g.must(g.WriteAt(p, b.GPA))
	return b
}

// Room allocates RAM for a device to write.
func (g *Guest) Room(n int) virtio.Buffer { return virtio.Buffer{GPA: g.Alloc(n), Len: uint64(n)} }

// Get is what is in a buffer.
func (g *Guest) Get(b virtio.Buffer) []byte {
	p := make([]byte, b.Len)
	g.must(g.ReadAt(p, b.GPA))
	return p
}

func (g *Guest) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatalf("guest: %v", err)
	}
}

// AllFeatures lets each device offer every feature that it implements.
func AllFeatures() virtio.FeatureSet {
	const all = ^uint64(0)
	return virtio.FeatureSet{Transport: all, Block: all, Net: all, Balloon: all, Console: all, Vsock: all, Mem: all, SCSI: all}
}
