package pci_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/pci"
	"ringo/memory"
)

// aperture notes where a memory BAR is; 0 is nowhere.
type aperture struct{ at memory.GPA }

func (a *aperture) MoveTo(g memory.GPA) error {
	a.at = g
	return nil
}
func (a *aperture) Hide() error {
	a.at = 0
	return nil
}

// q35 has a display in slot 2, and in slot 31 a bridge with a SATA controller as function 2.
type q35 struct {
	*fixture
	pio    *devices.Bus
	pixels aperture
	sata   *pci.Function
}

func newQ35(t *testing.T, unconfigured bool) *q35 {
	q := &q35{fixture: &fixture{mmio: devices.NewMMIOBus()}, pio: devices.NewPortBus()}
	c := pci.Config{
		MMIO: q.mmio, PIO: q.pio, MSI: func(a uint64, d uint32) { q.sent = append(q.sent, message{a, d}) },
		Low: pci.Window{Start: 0x8000_0000, Size: 0x7EC0_0000}, Ports: pci.Window{Start: 0x1000, Size: 0xF000},
		Q35: &pci.Q35{ECAM: 0xB000_0000}, Unconfigured: unconfigured,
	}
	for i := range c.INTx {
		c.INTx[i] = &q.lines[i]
	}
	q.Root = pci.New(c)
	display := &pci.Function{Name: "display", Conventional: true}
	display.BARs[0] = pci.BAR{Size: 16 << 20, Prefetch: true, Memory: &q.pixels}
	q.sata = &pci.Function{Name: "sata", ID: pci.ID{Vendor: 0x8086}, Pin: 1, MSI: true, Conventional: true}
	q.sata.BARs[4] = pci.BAR{Size: 32, IO: true, Handler: make(ram, 32)}
	require.ErrorContains(t, q.AddFunction(31, 2, q.sata), "needs 0 first")
	require.NoError(t, q.Add(2, display))
	require.NoError(t, q.Add(31, &pci.Function{
		Name: "lpc", Conventional: true, LegacyIO: true, Registers: []pci.Register{{Offset: 0x60, Value: []byte{0x80}, Writable: []byte{0x8F}}},
	}))
	require.NoError(t, q.AddFunction(31, 2, q.sata))
	require.NoError(t, q.Start())
	return q
}

const function2 = 2 << 12

func TestECAMFollowsPCIEXBAR(t *testing.T) {
	q := newQ35(t, true)
	id := func(at uint64) uint64 {
		p := make([]byte, 4)
		q.mmio.Read(at, p)
		return devices.Value(p)
	}
	require.Empty(t, q.mmio.Regions())
	q.set(0, 0x60, 4, 0xB000_0001)
	require.EqualValues(t, 0x29C0_8086, id(0xB000_0000))
	require.EqualValues(t, 0xFFFF_FFFF, id(0xB010_0000), "there is no bus 1")
	q.set(0, 0x60, 4, 0xE000_0001)
	require.EqualValues(t, 0xFFFF_FFFF, id(0xB000_0000))
	require.EqualValues(t, 0x29C0_8086, id(0xE000_0000))
	q.set(0, 0x60, 4, 0x1000_0001)
	require.Empty(t, q.mmio.Regions(), "not in RAM")
}

func TestFirmwareAssignsBARs(t *testing.T) {
	q := newQ35(t, true)
	require.EqualValues(t, 0x80, q.get(31, 0x0E, 1), "several functions")
	q.set(31, function2+0x20, 4, 0xFFFF_FFFF)
	require.EqualValues(t, 0xFFFF_FFE1, q.get(31, function2+0x20, 4))
	q.set(31, function2+0x20, 4, 0xC040)
	require.Nil(t, q.pio.Lookup(0xC040))
	q.set(31, function2+4, 2, 1)
	require.NotNil(t, q.pio.Lookup(0xC05F))
	q.set(2, 0x10, 4, 0xC100_0000)
	q.set(2, 4, 2, 3)
	require.EqualValues(t, 2, q.get(2, 4, 2), "it has no ports")
	require.EqualValues(t, 0xC100_0000, q.pixels.at)
	q.set(31, 0x60, 1, 0x7A)
	require.EqualValues(t, 0x0A, q.get(31, 0x60, 1))

	other := newQ35(t, true)
	devtest.Golden(t, "testdata/q35.state", q.Root, other.Root)
	require.Equal(t, q.pixels, other.pixels)
	require.NotNil(t, other.pio.Lookup(0xC040))

	q.Reset()
	require.Zero(t, q.pixels.at)
	require.Empty(t, q.pio.Regions())
	require.EqualValues(t, 0x80, q.get(31, 0x60, 1))
}

func TestQ35WithoutFirmware(t *testing.T) {
	q := newQ35(t, false)
	base, _ := q.ECAMBase()
	require.EqualValues(t, 0xB000_0000, base)
	require.EqualValues(t, 0xC000_0000, q.pixels.at)
	require.NotNil(t, q.pio.Lookup(0x1000))
}

func TestMSIReplacesINTx(t *testing.T) {
	q := newQ35(t, false)
	q.sata.SetINTx(true)
	require.True(t, q.lines[0].Level(), "the ICH9's slots are not swizzled")
	at := function2 + int(q.get(31, function2+0x34, 1))
	require.EqualValues(t, 0x0080_0005, q.get(31, at, 4))
	q.set(31, at+4, 4, 0xFEE0_1003)
	q.set(31, at+12, 2, 0x41)
	q.set(31, at+2, 2, 1)
	require.False(t, q.lines[0].Level())
	q.sata.SignalMSI()
	require.Empty(t, q.take(), "it is no bus master")
	q.set(31, function2+4, 2, 4)
	q.sata.SignalMSI()
	require.Equal(t, []message{{0xFEE0_1000, 0x41}}, q.take())
}

func TestHotplug(t *testing.T) {
	q, events := newQ35(t, false), 0
	h := pci.NewHotplug(func() { events++ }, q.Remove)
	register := func(off uint64) uint64 {
		p := make([]byte, 4)
		h.Read(off, p)
		return devices.Value(p)
	}
	card := &pci.Function{Name: "card", ID: pci.ID{Vendor: 0x1234}, Pin: 1}
	card.BARs[0] = pci.BAR{Size: 4096, Handler: make(ram, 4096)}
	require.NoError(t, q.Add(4, card))
	h.Plugged(4)
	devtest.Golden(t, "testdata/hotplug.state", h, pci.NewHotplug(nil, nil))
	require.Equal(t, []uint64{1 << 4, 0}, []uint64{register(0), register(0)})
	q.set(4, 0x10, 4, 0xD000_0000)
	q.set(4, 4, 2, 2)
	card.SetINTx(true)

	h.Write(8, []byte{1 << 4, 0, 0, 0})
	require.NotNil(t, q.mmio.Lookup(0xD000_0000), "nobody has asked for it")
	h.RequestEject(4)
	require.EqualValues(t, 1<<4, register(4))
	h.Write(8, []byte{1 << 4, 0, 0, 0})
	require.Nil(t, q.mmio.Lookup(0xD000_0000))
	require.False(t, q.lines[0].Level())
	require.EqualValues(t, 0xFFFF, q.get(4, 0, 2))
	require.Equal(t, 2, events)
}
