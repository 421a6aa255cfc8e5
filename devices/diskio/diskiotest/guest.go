package diskiotest

import (
	"errors"
	"fmt"
	"time"

	"ringo/devices"
	"ringo/devices/clock/clocktest"
	"ringo/devices/devtest"
	"ringo/devices/dma"
	"ringo/devices/pci"
	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/snapshot"
)

// T is what a guest needs of a testing.T.
type T interface {
	devtest.T
	Cleanup(func())
}

// Controller is a disk controller.
type Controller interface {
	devices.Device
	Function() *pci.Function
}

// Size is the RAM of a Guest.
const Size = 16 << 20

// Guest is a machine with one controller, for one goroutine.
type Guest struct {
	Function
	Host     dma.Host
	Clock    *clocktest.Fake
	Pin      devtest.Line
	Messages []uint32 // the data of each MSI
	Logged   []string
	// OnMessage, if set, is called with each MSI, on the thread that signals.
	OnMessage func()

	t    T
	root *pci.Root
}

// NewGuest makes one with an empty bus.
func NewGuest(t T) *Guest {
	arena, err := memorytest.NewArena(2 * Size)
	must(err)
	space, err := memory.NewSpace(arena, nil, []memory.Slot{{Name: "ram", Size: Size}}, 0)
	must(err)
	t.Cleanup(func() {
		_ = space.Close()
		if arena.InUse() == 0 { // a test may leave a request with its disk
			must(arena.Close())
		}
	})
	return NewGuestOn(t, space)
}

// NewGuestOn creates a guest in the given address space, which must have Size bytes of RAM.
func NewGuestOn(t T, space *memory.Space) *Guest {
	const ecam, slot = 0xB000_0000, 1
	g := &Guest{Function: Function{space, devices.NewMMIOBus(), ecam + slot<<15}, Clock: clocktest.NewFake(time.Unix(1e9, 0)), t: t}
	g.Host = dma.Host{Memory: space, Clock: g.Clock, Log: func(format string, args ...any) {
		g.Logged = append(g.Logged, fmt.Sprintf(format, args...))
	}}
	config := pci.Config{
		MMIO: g.MMIO, Low: pci.Window{Start: 0xC000_0000, Size: 1 << 28},
		MSI: func(_ uint64, data uint32) {
			g.Messages = append(g.Messages, data)
			if g.OnMessage != nil {
				g.OnMessage()
			}
		},
	}
	config.INTx[pci.Swizzle(slot, 1)] = &g.Pin
	g.root = pci.New(config)
	must(g.MMIO.Add("ecam", ecam, 1<<20, g.root.ECAM()))
	return g
}

// Plug powers the machine on with a controller, which is bus master.
func (g *Guest) Plug(c Controller) {
	must(errors.Join(g.root.Add(1, c.Function()), g.root.Start(), c.Start(), c.Resume()))
	g.SetMaster(true)
}

// Receive takes the bus, the first n bytes of RAM and the paused controller of another guest, as
// a live migration does. c stays paused.
func (g *Guest) Receive(c Controller, from *Guest, old Controller, n int) {
	must(errors.Join(g.root.Add(1, c.Function()), g.root.Start(), c.Start()))
	g.Put(0, from.Get(0, n))
	for _, pair := range [][2]snapshot.Snapshotter{{g.root, from.root}, {c, old}} {
		schema := pair[1].Schema()
		must(pair[0].Restore(schema, snapshot.NewDecoder(schema, devtest.State(g.t, pair[1]))))
	}
}

// Settle runs the deferred turns.
func (g *Guest) Settle() { g.Clock.Advance(0) }

// Signalled gives the messages since the last call.
func (g *Guest) Signalled() (vectors []uint32) {
	vectors, g.Messages = g.Messages, nil
	return vectors
}
