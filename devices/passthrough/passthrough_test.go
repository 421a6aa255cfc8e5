package passthrough

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/pci"
	"ringo/internal/passthrough"
	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/memory/npt"
)

// card is a function with the configuration space of an Intel X520, and its own Assignment.
type card struct {
	t       *testing.T
	stage2  memory.Stage2
	info    passthrough.Info
	config  [configSize]byte
	written map[uint32]bool // bytes of config
	bar     map[uint64]int  // accesses, by offset
	master  bool
	kind    passthrough.Interrupts
	signals map[int]func()
	resets  int
	forgot  bool // it has reset itself
	tuned   [2]uint16
	ram     []passthrough.Extent
	release func()
	as      passthrough.Function // what the guest gets of it
}

const (
	hostBAR0, hostBAR4 = 0x38_0000_0000, 0xd000_0000
	guestBAR0          = 0x10_0000_0000
	guestBAR4          = 0xc000_0000
	slot               = 16
)

func newCard(t *testing.T, trusted bool) *card {
	c := &card{t: t, written: map[uint32]bool{}, bar: map[uint64]int{}, info: passthrough.Info{Address: "0000:03:00.0", Trusted: trusted, ResetsAlone: true}}
	c.info.BARs[0] = passthrough.BAR{Start: hostBAR0, Size: 4 << 20, Wide: true, Prefetch: true}
	c.info.BARs[4] = passthrough.BAR{Start: hostBAR4, Size: 16 << 10}
	for at, v := range map[int]uint32{
		0: 0x10fb_8086, 4: 0x0010_0406, 8: 0x0200_0001, 0x34: 0x40, 0x3c: 0x100,
		0x40: 0x4823_5001, 0x50: 0x0180_7005, 0x68: 0x1234_5678, // power, MSI, and a register outside any capability
		0x70: 0x007f_a011, 0x74: 0x1004, 0x78: 0x2004, // 128 vectors in BAR 4
		0xa0: 0x0002_e010, 0xa4: 0x1000_8cc2, 0xa8: 0x2030, 0xc4: 0x1f, 0xe0: 0x0000_e803, 0xe8: 0x000c_0009, 0xec: 0xabcd, // Express, VPD, vendor
		0x100: 0x1401_0001, 0x104: 0xffff, 0x140: 0x1601_0003, 0x144: 0xc0ffee, // AER, serial number
		0x160: 0x1a01_0010, 0x168: 0x7777, 0x1a0: 0x0001_000b, 0x1a4: 0x0100_0001, 0x1a8: 0x5555, // SR-IOV, vendor
	} {
		binary.LittleEndian.PutUint32(c.config[at:], v)
	}
	return c
}

func (c *card) Functions() []passthrough.Function { return []passthrough.Function{c.as} }
func (c *card) Reserved() []passthrough.Range     { return nil }
func (c *card) Close() error {
	c.release()
	return nil
}
func (c *card) Info() passthrough.Info          { return c.info }
func (c *card) SetMaster(on bool)               { c.master = on }
func (c *card) ReadConfig(off uint32, p []byte) { copy(p, c.config[off:]) }

func (c *card) Tune(control, control2 uint16) { c.tuned = [2]uint16{control, control2} }

func (c *card) Recover() (forgot bool) {
	forgot, c.forgot = c.forgot, false
	return forgot
}

func (c *card) Attach(ram []passthrough.Extent, release func()) error {
	c.ram, c.release = ram, release
	return nil
}

func (c *card) WriteConfig(off uint32, p []byte) {
	for i := range p {
		c.written[off+uint32(i)] = true
	}
}

func (c *card) ReadBAR(bar int, off uint64, p []byte) {
	require.Zero(c.t, off%uint64(len(p)))
	require.False(c.t, bar == 4 && (off >= 0x1000 && off < 0x1800 || off >= 0x2000 && off < 0x2010), "the MSI-X table is reached")
	c.bar[off]++
}

func (c *card) WriteBAR(bar int, off uint64, p []byte) { c.ReadBAR(bar, off, p) }

func (c *card) SetInterrupts(kind passthrough.Interrupts) error {
	c.kind, c.signals = kind, map[int]func(){}
	return nil
}

func (c *card) Connect(vector int, signal func()) error {
	require.NotContains(c.t, c.signals, vector)
	c.signals[vector] = signal
	return nil
}

func (c *card) Reset() error {
	_, mapped := c.stage2.Lookup(guestBAR0)
	require.False(c.t, mapped, "the guest reaches a function that is being reset")
	c.resets++
	c.master = false
	return c.SetInterrupts(passthrough.NoInterrupts)
}

// guest is a bus with the card on it.
type guest struct {
	*Devices
	*card
	root  *pci.Root
	mmio  *devices.Bus
	space *memory.Space
	sent  []uint32
}

func newGuest(t *testing.T, trusted bool) *guest {
	return newGuestWith(t, trusted, func(c *card) passthrough.Function { return c })
}

func newGuestWith(t *testing.T, trusted bool, wrap func(*card) passthrough.Function) *guest {
	arena, err := memorytest.NewArena(64 << 20)
	require.NoError(t, err)
	g := &guest{card: newCard(t, trusted), mmio: devices.NewMMIOBus()}
	t.Cleanup(func() {
		require.NoError(t, errors.Join(g.card.Close(), g.space.Close(), g.stage2.Close(), arena.Close()))
	})
	g.as = wrap(g.card)
	g.stage2, err = npt.New(arena, npt.Options{})
	require.NoError(t, err)
	g.space, err = memory.NewSpace(arena, g.stage2, []memory.Slot{{Name: "ram", GPA: 0x10_0000, Size: 7 << 20}}, 0)
	require.NoError(t, err)
	g.root = pci.New(pci.Config{
		MMIO: g.mmio, MSI: func(_ uint64, data uint32) { g.sent = append(g.sent, data) },
		Low: pci.Window{Start: guestBAR4, Size: 1 << 28}, High: pci.Window{Start: guestBAR0, Size: 1 << 44},
	})
	g.Devices, err = New(Config{Assignment: g.card, Memory: g.space, Stage2: g.stage2, Log: t.Errorf})
	require.NoError(t, err)
	require.NoError(t, g.Plug(g.root, func() int { return slot }))
	require.NoError(t, g.root.Start())
	require.NoError(t, g.Start())
	return g
}

func (g *guest) get(reg uint64) uint32 {
	var p [4]byte
	g.root.ECAM().Read(slot<<15+reg, p[:])
	return binary.LittleEndian.Uint32(p[:])
}

func (g *guest) put(reg uint64, width int, v uint32) {
	g.root.ECAM().Write(slot<<15+reg, binary.LittleEndian.AppendUint32(nil, v)[:width])
}

func (g *guest) store(addr uint64, v uint32) {
	g.mmio.Write(addr, binary.LittleEndian.AppendUint32(nil, v))
}

func TestConfigurationSpace(t *testing.T) {
	g := newGuest(t, false)
	for reg, want := range map[uint64]uint32{
		0: 0x10fb_8086, 0x40: 0x0003_5001, 0x50: 0x0080_7005, 0x60: 0, 0x68: 0x1234_5678, 0x70: 0x003f_a011, 0x74: 0x1004,
		0xa0: 0x0092_e810, 0xe0: 0, 0xe8: 0x000c_0009, 0xec: 0xabcd,
		0x100: 0x1400_0000, 0x104: 0, 0x140: 0x1a01_0003, 0x144: 0xc0ffee, 0x160: 0, 0x168: 0, 0x1a0: 0x0001_000b, 0x1a8: 0x5555,
	} {
		require.Equal(t, want, g.get(reg), "register %#x", reg)
	}
}

func TestBARs(t *testing.T) {
	g := newGuest(t, false)
	mapping := func(at memory.GPA) memory.Mapping {
		m, _ := g.stage2.Lookup(at)
		return m
	}
	require.Equal(t, memory.HPA(hostBAR0+2<<20), mapping(guestBAR0+2<<20).HPA)
	require.Equal(t, memory.Page2M, mapping(guestBAR0).Size)
	for page, want := range []memory.HPA{hostBAR4, 0, 0, hostBAR4 + 0x3000} {
		require.Equal(t, want, mapping(guestBAR4+memory.GPA(page)<<12).HPA, "the table and the pending bits exit")
	}
	g.store(guestBAR4+0x1800, 1)
	require.Equal(t, 1, g.bar[0x1800], "a register in the table's page")
	g.put(4, 2, 0)
	require.Zero(t, mapping(guestBAR0))

	g.put(4, 2, 2)
	for i := range uint32(4000) {
		g.put(0x14, 4, 0x10+i)
	}
	require.Less(t, g.stage2.Tables(), uint64(1<<20), "a guest that moves a BAR without end")
	g.store((0x10+3999)<<32+8, 1)
	require.Equal(t, 1, g.bar[8], "its accesses exit then")
}

func TestInterrupts(t *testing.T) {
	g := newGuest(t, false)
	g.put(4, 2, 6)
	require.True(t, g.master)
	g.put(0x72, 2, 0x8000)
	require.Equal(t, passthrough.MSIX, g.kind)
	require.Empty(t, g.card.signals, "a masked vector takes none of the host's")
	const entry = guestBAR4 + 0x1000 + 5*16
	g.store(entry+8, 0x55)
	g.store(entry+12, 0)
	g.card.signals[5]()
	require.NoError(t, g.Pause(context.Background()))
	g.card.signals[5]()
	require.Equal(t, []uint32{0x55}, g.sent)
	require.NoError(t, g.Resume())
	require.Equal(t, []uint32{0x55, 0x55}, g.sent)

	g.put(0x72, 2, 0)
	g.put(0x5c, 2, 0x66)
	g.put(0x52, 2, 1)
	require.Equal(t, passthrough.MSI, g.kind)
	g.card.signals[0]()
	require.Equal(t, []uint32{0x55, 0x55, 0x66}, g.sent)
}

func TestResets(t *testing.T) {
	g := newGuest(t, false)
	g.put(4, 2, 6)
	g.put(0xa8, 2, 0x8000)
	require.Equal(t, 1, g.resets)
	g.root.Reset()
	g.Devices.Reset()
	require.Equal(t, 2, g.resets)
	_, mapped := g.stage2.Lookup(guestBAR0)
	require.True(t, mapped)
	g.put(4, 2, 6)
	require.True(t, g.master)
}

func TestRAMStaysUntilTheDetach(t *testing.T) {
	g := newGuest(t, false)
	size := uint64(0)
	for _, x := range g.ram {
		m, _ := g.stage2.Lookup(memory.GPA(x.Guest + x.Size - 1))
		require.Equal(t, x.Host+x.Size-1, uint64(m.HPA)+x.Guest+x.Size-1-uint64(m.GPA))
		size += x.Size
	}
	require.EqualValues(t, 7<<20, size)
	require.ErrorIs(t, g.space.Discard(0x20_0000, 0x1000), memory.ErrPinned, "as by the balloon")
	require.NoError(t, g.Devices.Close())
	require.ErrorIs(t, g.space.Close(), memory.ErrPinned)
	require.NoError(t, g.card.Close())
	require.NoError(t, g.space.Close())
}

// TestRandomAccesses: of the hardware's configuration space, only a trusted guest changes anything, and
// only the vendor's registers and the address of a read of VPD.
func TestRandomAccesses(t *testing.T) {
	for _, trusted := range []bool{false, true} {
		g, r := newGuest(t, trusted), rand.New(rand.NewPCG(1, 2))
		for range 30_000 {
			width := 1 << r.IntN(3)
			g.put(r.Uint64N(0x200), width, r.Uint32())
			g.get(r.Uint64N(0x1000))
			bar := uint64(g.get(0x20) &^ 0xf)
			if r.IntN(2) == 0 {
				g.mmio.Write(bar+r.Uint64N(16<<10-8), make([]byte, 2*width))
			} else {
				g.put(0x20, 4, guestBAR4)
			}
		}
		require.Equal(t, trusted, g.written[0x68] && g.written[0xe2] && g.written[0xec] && g.written[0x1a8])
		for at := range g.written {
			outside := at >= 0x48 && at < 0x50 || at >= 0x68 && at < 0x70 || at >= 0x7c && at < 0xa0 || at >= 0xdc && at < 0xe0 || at >= 0xf4 && at < 0x100
			require.True(t, trusted && (outside || at == 0xe2 || at == 0xe3 || at >= 0xec && at < 0xf4 || at >= 0x1a8 && at < 0x1b0), "byte %#x", at)
		}
	}
}

// FuzzLayout: no configuration space, however broken, panics or hangs.
func FuzzLayout(f *testing.F) {
	f.Add(newCard(nil, false).config[:0x200])
	f.Fuzz(func(t *testing.T, config []byte) {
		c := newCard(t, true)
		copy(c.config[:], config)
		function := newFunction(c, Config{})
		_ = pci.New(pci.Config{}).Add(1, &function.guest)
	})
}
