package badguest

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"ringo/boot/layout"
	"ringo/devices"
	"ringo/hv"
	"ringo/machine"
	"ringo/machine/nvram"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/testkit/tier"
)

const (
	chipsetRAM                = 8 * mib
	displaySlot, usbSlot      = 29, 30
	usbBAR, firstFramebuffer  = 0xFE00_0000, 0xC000_0000
	configAddress, configData = 0xCF8, 0xCFC
)

// chipsetGuest abuses what ringo-3 has besides disks and NICs. Its actions run on a vCPU.
type chipsetGuest struct {
	*vm
	rand        *rand.Rand
	framebuffer uint64 // what it has last written to that BAR
}

var chipsetActions = []func(*chipsetGuest){
	(*chipsetGuest).usb, (*chipsetGuest).ps2, (*chipsetGuest).hpet, (*chipsetGuest).fwcfg, (*chipsetGuest).flash,
	(*chipsetGuest).events, (*chipsetGuest).configure, (*chipsetGuest).moveFramebuffer, (*chipsetGuest).hyperV,
}

// address returns the address of a page, mostly in RAM.
func (g *chipsetGuest) address() uint64 {
	r := g.rand
	if r.IntN(3) != 0 {
		return r.Uint64N(chipsetRAM) &^ 0xFFF
	}
	return pick(r, 0, chipsetRAM-0x1000, chipsetRAM, uint64(layout.VGABase)-0x1000, g.framebuffer, g.framebuffer+layout.VideoSize-0x1000,
		uint64(layout.VideoHome), usbBAR, uint64(layout.HPETBase), uint64(layout.GenerationIDBase), uint64(layout.FlashBase), 1<<63, 1<<64-0x1000)
}

func (g *chipsetGuest) value() uint64 {
	r := g.rand
	return pick(r, 0, 1, r.Uint64N(256), r.Uint64(), ^uint64(0), g.address())
}

func write(bus *devices.Bus, at uint64, size int, v uint64) {
	bus.Write(at, le.AppendUint64(nil, v)[:size])
}

// hammer makes accesses of any size up to widest to a range.
func (g *chipsetGuest) hammer(bus *devices.Bus, at, size uint64, widest int) {
	for r, i := g.rand, 0; i < 20; i++ {
		at, n := at+r.Uint64N(size)&^pick[uint64](r, 0, 3), min(pick(r, 1, 2, 4, 4, 8), widest)
		if r.IntN(3) == 0 {
			bus.Read(at, make([]byte, n))
		} else {
			write(bus, at, n, g.value())
		}
	}
}

func (g *chipsetGuest) store(at uint64, words ...uint64) {
	p, _ := binary.Append(nil, le, words)
	_ = g.space.WriteAt(p, memory.GPA(at))
}

func (g *chipsetGuest) setConfig(slot, register int, v uint64) {
	write(g.pio, configAddress, 4, uint64(1<<31|slot<<11|register))
	write(g.pio, configData, 4, v)
}

// usb enumerates the tablet, and then queues TRBs of all kinds.
func (g *chipsetGuest) usb() {
	const (
		contexts, output, input, table = 0x1000, 0x2000, 0x3000, 0x4000
		commands, transfers, events    = 0x5000, 0x6000, 0x7000
		operational, runtime, doorbell = usbBAR + 0x40, usbBAR + 0x1020, usbBAR + 0x2000
		link                           = 6
	)
	r := g.rand
	control := func(kind, flags uint64) uint64 { return (1<<24 | kind<<10 | flags | 1) << 32 }
	if r.IntN(2) == 0 {
		g.setConfig(usbSlot, 0x10, usbBAR)
		g.setConfig(usbSlot, 0x14, 0)
		g.setConfig(usbSlot, 0x04, 6)
		g.store(contexts+8, output)
		g.store(table, pick(r, events, events, g.address()), pick[uint64](r, 1, 16, 4096, 0xFFFF))
		g.store(input, 11<<32, 0, 0, 0, 1<<48, 0, 0, 0, 0, transfers|1, 0, 0, 0, 0, 0, 0, 0, transfers|1)
		g.store(commands, 0, control(9, 0), input, control(11, 0), input, control(12, 0), 0, 0)
		for _, w := range [][2]uint64{
			{operational, 2}, {operational + 0x30, contexts}, {operational + 0x18, commands | 1},
			{runtime + 8, 1}, {runtime + 0x10, table}, {runtime, 2}, {operational, 5}, {doorbell, 0},
		} {
			write(g.mmio, w[0], 4, w[1])
		}
	}
	ring := uint64(transfers)
	first := uint64(1)
	kinds := pick[uint64](r, 1, 8)
	bell := [2]uint64{doorbell + 4, pick[uint64](r, 1, 3, 3)}
	if r.IntN(3) == 0 {
		ring = commands + 3*16
		first = 9
		kinds = 15
		bell = [2]uint64{doorbell, 0}
	}
	n := pick[uint64](r, 1, 4, 200)
	for i := range n {
		g.store(ring+16*i, pick(r, input, g.address(), g.value()), control(first+r.Uint64N(kinds), r.Uint64()&r.Uint64()&0x3_0236)|pick[uint64](r, 0, 8, 0x1_FFFF))
	}
	if bell[1] == 1 && n >= 3 && r.IntN(2) == 0 { // a control transfer comes first
		request := pick[uint64](r, 0x0680, 0x0680, 0x01A1, 0x0900, r.Uint64N(1<<16)) | pick[uint64](r, 0x100, 0x200, 0x302, 0x2200, r.Uint64N(1<<16))<<16
		g.store(ring, request|r.Uint64()<<48, control(2, 0), g.address(), control(3, 1<<16)|r.Uint64N(300), 0, control(4, 1<<5))
	}
	g.store(ring+16*n, pick(r, ring, ring+16*n, g.address()), pick(r, 0, control(link, 0)))
	write(g.mmio, bell[0], 4, bell[1])
	if r.IntN(4) == 0 {
		g.hammer(g.mmio, pick[uint64](r, operational, operational+0x400, runtime, doorbell), 0x40, 8)
	}
}

// ps2 leaves out the commands that reset the machine.
func (g *chipsetGuest) ps2() {
	for r, i := g.rand, 0; i < 30; i++ {
		if r.IntN(2) == 0 {
			write(g.pio, layout.KeyboardCommandPort, 1, pick[uint64](r, 0x60, 0xA7, 0xA8, 0xAD, 0xAE, 0xD2, 0xD3, 0xD4, 0xD4, 0xD4, r.Uint64N(0xD1)))
		}
		write(g.pio, layout.KeyboardDataPort, 1, pick(r, 0xF4, 0xE6+r.Uint64N(0x1A), r.Uint64()))
		for range r.IntN(4) {
			g.pio.Read(layout.KeyboardDataPort, make([]byte, 1))
		}
	}
}

func (g *chipsetGuest) hpet() {
	const enabledAndPeriodic = 0x4C
	r, base := g.rand, uint64(layout.HPETBase)
	timer := base + 0x100 + 0x20*r.Uint64N(3)
	write(g.mmio, base+0x10, 4, pick[uint64](r, 1, 3))
	write(g.mmio, base+0xF0, 8, 0)
	write(g.mmio, timer, 4, enabledAndPeriodic|(layout.HPETGSI+r.Uint64N(4))<<9|r.Uint64()&0x102)
	write(g.mmio, timer+8, 8, pick(r, 1, 1000, 100_000, g.value()))
	if r.IntN(2) == 0 {
		g.hammer(g.mmio, base, pick[uint64](r, 0x180, 0x400), 8)
	}
}

func (g *chipsetGuest) fwcfg() {
	const selects = 8
	r, be := g.rand, binary.BigEndian
	at := g.address() + pick[uint64](r, 0, 0, 0xFF8)
	control := pick(r, 0x19, 0x20+r.Uint32N(10), r.Uint32())<<16 | selects | pick(r, 2, 2, r.Uint32N(32))
	descriptor := be.AppendUint32(be.AppendUint32(nil, control), pick[uint32](r, 0, 100, 128<<10, 1<<32-1))
	_ = g.space.WriteAt(be.AppendUint64(descriptor, pick(r, at, g.address())), memory.GPA(at))
	address := be.AppendUint64(nil, at)
	g.pio.Write(layout.FWConfigPort+4, address[:4])
	g.pio.Write(layout.FWConfigPort+8, address[4:])
	g.hammer(g.pio, layout.FWConfigPort, layout.FWConfigSize, 4)
}

func (g *chipsetGuest) flash() {
	for r, i := g.rand, 0; i < 30; i++ {
		at := uint64(layout.FlashBase) + pick(r, 0, nvram.VariablesSize-1-r.Uint64N(8), r.Uint64N(nvram.VariablesSize))
		write(g.mmio, at, pick(r, 1, 1, 2, 4, 8), pick[uint64](r, 0x10, 0x10, 0x20, 0xD0, 0x70, r.Uint64()))
	}
}

// events are the general-purpose ones with their sources: hot-plug and the generation ID.
func (g *chipsetGuest) events() {
	g.hammer(g.pio, layout.GPEPort, layout.GPESize, 4)
	g.hammer(g.pio, layout.HotplugPort, layout.HotplugSize, 4)
	if g.space.WriteAt([]byte{1}, layout.GenerationIDBase) == nil || g.space.Discard(layout.GenerationIDBase, 0x1000) == nil {
		panic("BROKEN: a guest has changed its generation ID")
	}
}

// configure moves ECAM and BARs onto each other and onto all else, and changes other registers.
func (g *chipsetGuest) configure() {
	const pciexbar = 0x60
	r := g.rand
	g.setConfig(0, pciexbar, pick(r, uint64(layout.Q35ECAMBase), g.framebuffer, g.address())|1)
	for range 10 {
		slot := pick(r, 0, diskSlot, nicSlot, 25, displaySlot, usbSlot, 31)
		g.setConfig(slot, pick(r, 0x10+4*r.IntN(6), 4*r.IntN(64)), pick(r, g.address(), 0x1000, g.value()))
		g.setConfig(slot, 0x04, pick[uint64](r, 7, 7, 0))
	}
}

// moveFramebuffer also draws, as a vCPU and as a device, and balloons.
func (g *chipsetGuest) moveFramebuffer() {
	r := g.rand
	for range pick(r, 1, 1, 30) {
		g.framebuffer = pick(r, g.address(), uint64(layout.Q35HoleStart)+r.Uint64N(128)*layout.VideoSize) &^ (layout.VideoSize - 1)
		g.setConfig(displaySlot, 0x10, g.framebuffer)
		g.setConfig(displaySlot, 0x04, 3)
		for range 4 {
			at := g.framebuffer + r.Uint64N(8)*2*mib + r.Uint64N(4)*0x1000
			_ = g.space.Fault(memory.GPA(at), pick(r, memory.Read, memory.Write, memory.Exec))
			g.store(at, r.Uint64())
		}
	}
	_ = g.space.Discard(pick(r, layout.VideoHome, memory.GPA(g.address())), pick[uint64](r, 0x1000, 2*mib))
}

// hyperV puts the pages of the interface anywhere, and lets its timers run as fast as they can.
func (g *chipsetGuest) hyperV() {
	const first = 0x4000_0000
	r, h := g.rand, g.HyperV()
	cpu, timer := r.Uint32N(2), 0xB0+2*r.Uint32N(4)
	set := func(msr uint32, v uint64) { h.WriteMSR(cpu, first+msr, v) }
	set(0x00, 1)
	set(pick[uint32](r, 0x01, 0x21, 0x73, 0x82, 0x83, 0x83), g.address()|1)
	set(0x80, 1)
	set(0x91, r.Uint64N(0x100))
	set(timer, 1<<16|0xB|r.Uint64()&0x1FF0)
	set(timer+1, pick(r, 1, 1000, g.value()))
	for range r.IntN(10) {
		msr := pick(r, 0x84, 0x105, 0x80+r.Uint32N(0x40), r.Uint32N(0x106))
		h.ReadMSR(cpu, first+msr)
		set(msr, g.value())
	}
}

// chipsetSteps are actions of the guest, while a user types and points and the node stores NVRAM.
func (w *world) chipsetSteps(g *chipsetGuest, n int) {
	screen, err := g.Screen()
	w.must(err)
	watcher, err := screen.Display.Watch() // a second dirty log
	w.must(err)
	for r := w.rand; n > 0; n-- {
		w.on(g.vm, func() { pick(r, chipsetActions...)(g) })
		w.foreign("a viewer", func() {
			for range pick(r, 1, 1, 2000) {
				screen.Input.Key(pick(r, 0, 0xE000, 0xE100, uint16(r.Uint32()))|uint16(r.IntN(0x80)), r.IntN(2) == 0)
				screen.Input.Pointer(r.IntN(5000)-1000, r.IntN(5000)-1000, r.IntN(3000), r.IntN(3000), uint8(r.Uint32()), r.IntN(600)-300)
			}
			_, err := watcher.Poll()
			w.must(err)
		})
	}
	w.must(watcher.Close())
	w.foreign("the node", func() {
		stored, err := g.NVRAM().Get()
		w.must(err)
		_, err = nvram.Decode(stored)
		w.must(err)
	})
	c := g.Config()
	if used := g.space.Used(); used > c.Memory+c.DeviceMemory() {
		w.broken("the VM has %d KiB of frames", used>>10)
	}
	if tables := g.Stats().Tables; tables > 256<<10 {
		w.broken("the VM has %d KiB of stage-2 tables and page records", tables>>10)
	}
}

// migrate moves the guest, which goes on between the rounds, to another VM.
func (w *world) migrate(g *chipsetGuest, to *vm) {
	d, err := g.StartMigration(nil)
	w.must(err)
	a, err := to.ReceiveMigration()
	w.must(err)
	for _, between := range []func(){
		func() {}, func() { w.chipsetSteps(g, 15) },
		func() {
			w.chipsetSteps(g, 15)
			w.withDisk(func() { w.must(d.Freeze(context.Background())) })
		},
	} {
		between()
		_, err = d.Copy(a)
		w.must(err)
	}
	state, err := d.State()
	w.must(err)
	w.must(a.State(state))
	to.space, to.pio, to.mmio = to.Buses()
	want, got := make([]byte, mib), make([]byte, mib)
	for _, s := range g.space.Slots() {
		for at := uint64(0); at < s.Size; at += mib {
			n := min(mib, s.Size-at)
			w.must(g.space.ReadAt(want[:n], s.GPA+memory.GPA(at)))
			w.must(to.space.ReadAt(got[:n], s.GPA+memory.GPA(at)))
			if !bytes.Equal(want[:n], got[:n]) {
				w.broken("slot %s differs after a live migration, from %#x on", s.Name, at)
			}
		}
	}
	w.withDisk(func() { w.must(d.Commit("the other VM")) })
	w.must(a.Activate(true))
	if n := g.Config().Budget.Used(); n != 0 {
		w.broken("the source has %d bytes charged", n)
	}
	g.vm = to
}

// TestChipset also shows that each state into which a guest brings these devices can be restored.
func TestChipset(*testing.T) {
	for seed := range tier.Pick[uint64](3, 24, 24) {
		w := newWorld(seed)
		stop := make(chan struct{})
		go w.watch(stop)
		define := func(n byte) *vm {
			return w.defineVM(w.frames, hv.Config{
				Name: fmt.Sprint("desk", n), Machine: hv.MachineRingo3, Memory: chipsetRAM, VCPUs: 2,
				HyperV: true, LocalClock: true,
				Firmware: machine.Firmware{Kind: []machine.FirmwareKind{machine.UEFI, machine.BIOS, machine.NoFirmware}[seed%3]},
			}, badUnit, ether.MAC{2, 0, 0, 0, 1, n})
		}
		w.must(w.bad.Stop())
		g := &chipsetGuest{vm: define(0), rand: w.rand, framebuffer: firstFramebuffer}
		w.heap, w.goroutines = liveHeap(), runtime.NumGoroutine()
		w.must(g.Start())
		g.space, g.pio, g.mmio = g.Buses()
		for n := range byte(2) {
			w.chipsetSteps(g, 50)
			w.migrate(g, define(n+1))
			w.chipsetSteps(g, 20)
			w.bad.vm = g.vm
			w.checkHost()
			w.checkNeighbour()
			w.withDisk(func() { w.must(g.Reset()) })
		}
		w.end()
		close(stop)
	}
}
