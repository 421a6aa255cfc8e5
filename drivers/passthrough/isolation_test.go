package passthrough

import (
	"encoding/binary"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/internal/passthrough"
)

// board is the PCI tree of a real machine, as far as a test needs it.
type board struct {
	*server
	devices []*pci.Device
}

func newBoard(t *testing.T) *board {
	b := &board{server: &server{m: pcitest.New()}}
	t.Cleanup(b.m.Close)
	return b
}

func (b *board) plug(a pci.Address, vendor, product uint16, class uint32) *pcitest.Function {
	f := pcitest.NewFunction(vendor, product, class)
	b.m.Plug(a, f)
	return f
}

// port adds a root port that is a function of a device with several.
func (b *board) port(a pci.Address, vendor, product uint16, behind uint8) *pcitest.Function {
	f := b.plug(a, vendor, product, 0x060400)
	f.AddExpress(4, false)
	f.Config[0x0e], f.Config[0x19] = 0x81, behind
	return f
}

// card adds an endpoint with FLR, and MSI-X in BAR 2.
func (b *board) card(bus uint8, vendor, product uint16, class uint32) *pcitest.Function {
	f := b.plug(pci.Address{Bus: bus}, vendor, product, class)
	f.AddExpress(0, true)
	f.AddMSIX(4, 2)
	f.Config[0x1d] = bus
	return f
}

func (b *board) start() {
	b.devices = pci.Scan(b.m)
	for _, d := range b.devices {
		d.EnableACS()
		d.SendBy(identity{})
		if d.Class == 0x010802 {
			d.SetDriver("nvme")
		}
	}
	b.Host = New(Config{Devices: b.devices, IOMMU: &b.iommu})
}

func (b *board) driverVM(address string) (passthrough.Assignment, error) {
	return b.Claim(passthrough.Claim{Owner: "driver", DriverVM: true, Requests: []passthrough.Request{{Address: address, Trusted: true}}})
}

// An I219 is function 6 of the chip set's device 1F, and has no PCI Express capability.
func TestI219GetsADriverVM(t *testing.T) {
	b := newBoard(t)
	b.plug(pci.Address{Device: 0x1f}, 0x8086, 0xa308, 0x060100).Config[0x0e] = 0x80
	b.plug(pci.Address{Device: 0x1f, Function: 4}, 0x8086, 0xa323, 0x0c0500)
	b.plug(pci.Address{Device: 0x1f, Function: 6}, 0x8086, 0x15bb, 0x020000).AddMSI()
	b.start()
	require.Contains(t, b.device("0000:00:1f.6").Refusal, "chip set")
	lpc := b.devices[0]
	lpc.Enable()
	a, err := b.Claim(passthrough.Claim{Owner: "driver", DriverVM: true, Requests: []passthrough.Request{{Address: "0000:00:1f.6", NoReset: true}}})
	require.NoError(t, err)
	require.NoError(t, a.Close())
	require.EqualValues(t, 7, lpc.Config.Load16(4), "the LPC bridge is left alone")
}

// Function 0 beside AMD's root ports is a host bridge that does nothing. The firmware may hide the ports' ACS.
func TestNICBehindAnAMDPortWithoutACS(t *testing.T) {
	b := newBoard(t)
	b.plug(pci.Address{Device: 2}, 0x1022, 0x1632, 0x060000).Config[0x0e] = 0x80
	b.port(pci.Address{Device: 2, Function: 1}, 0x1022, 0x1634, 1)
	b.card(1, 0x10ec, 0x8125, 0x020000)
	b.start()
	require.Empty(t, b.device("0000:01:00.0").DriverVMRefusal)
}

// The root ports of Intel's 100 and 200 series have ACS, with its control register at offset 8 instead of 6.
func TestSunrisePointPortsAreIsolated(t *testing.T) {
	b := newBoard(t)
	for n := range uint8(2) {
		f := b.port(pci.Address{Device: 0x1c, Function: n}, 0x8086, 0x9d10+uint16(n), 1+n)
		at := f.AddExtended(0x0d, 0x0f, 0, 0, 0, 0, 0, 0, 0)
		f.SetWritable(at+4, 0, 0, 0, 0, 0x0f)
	}
	b.card(1, 0x8086, 0x15f3, 0x020000)
	b.card(2, 0x144d, 0xa808, 0x010802)
	b.start()
	require.Empty(t, b.device("0000:01:00.0").Refusal)
}

// SAS and RAID controllers have a BAR of ports that their drivers do not use. Firmware may leave it without an address.
func TestPortBARWithoutAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBoard(t)
		b.port(pci.Address{Device: 1}, 0x8086, 0x2030, 1).AddExtended(0x0d, 0x1f, 0, 0, 0)
		f := b.card(1, 0x1000, 0x0097, 0x010700)
		f.SetBAR(0, 256, true, nil)
		binary.LittleEndian.PutUint32(f.Config[0x10:], 1)
		b.start()
		require.Empty(t, b.device("0000:01:00.0").DriverVMRefusal)
		a, err := b.driverVM("0000:01:00.0")
		require.NoError(t, err)
		require.Zero(t, a.Functions()[0].Info().BARs[0])
		a.Functions()[0].SetMaster(true)
		require.EqualValues(t, 6, f.Config[4], "it must not decode port 0")
		require.NoError(t, a.Close())
	})
}

// igc and r8169 turn link power states off, which they cannot do from a VM.
func TestLinkOfADriverVMDoesNotSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const linkControl, l1 = 0x10, 2
		b := newBoard(t)
		b.port(pci.Address{Device: 0x1c}, 0x8086, 0x54b8, 1).AddExtended(0x0d, 0x1f, 0, 0, 0)
		f := b.card(1, 0x8086, 0x125c, 0x020000)
		b.start()
		at := b.devices[0].Capability(pci.CapExpress) + linkControl
		f.SetWritable(at, 0xff)
		f.Config[at] = l1
		a, err := b.driverVM("0000:01:00.0")
		require.NoError(t, err)
		defer a.Close()
		require.Zero(t, f.Config[at]&l1, "ASPM L1 is still enabled")
	})
}

func TestDriverVMBesideADiskOfTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBoard(t)
		b.port(pci.Address{Device: 1}, 0x8086, 0x1901, 1)
		b.port(pci.Address{Device: 1, Function: 1}, 0x8086, 0x1905, 2)
		b.card(1, 0x1000, 0x005d, 0x010400)
		disk := b.card(2, 0x144d, 0xa808, 0x010802)
		b.start()
		b.devices[1].Enable()
		before := disk.Config
		require.Contains(t, b.device("0000:01:00.0").Refusal, "isolation group")
		a, err := b.driverVM("0000:01:00.0")
		require.NoError(t, err)
		require.Empty(t, b.device("0000:02:00.0").Owner)
		require.NoError(t, a.Close())
		require.Equal(t, before, disk.Config)
	})
}

func TestDriverVMTakesNoDeviceOfTheNodeAlong(t *testing.T) {
	for name, kind := range map[string]byte{"one reset": 4, "one requester ID": 7} {
		b := newBoard(t)
		b.port(pci.Address{Device: 1}, 0x8086, 0x1901, 1).Config[0x42] = kind<<4 | 2
		card := b.card(1, 0x1000, 0x005d, 0x010400)
		card.Config[0x0e] = 0x80
		if kind == 4 {
			card.Config[0x47] = 0 // no FLR
		}
		b.plug(pci.Address{Bus: 1, Function: 1}, 0x144d, 0xa808, 0x010802)
		b.start()
		require.Contains(t, b.device("0000:01:00.0").DriverVMRefusal, "driver nvme uses it", name)
	}
}

// registers are plain memory.
type registers map[uint32]uint64

func (r registers) Load(off uint32, _ int) uint64     { return r[off] }
func (r registers) Store(off uint32, _ int, v uint64) { r[off] = v }

func TestLynxPointPortsAreIsolated(t *testing.T) {
	for _, locked := range []bool{false, true} {
		b, pch := newBoard(t), registers{0x1014: 0x13f}
		lpc := b.plug(pci.Address{Device: 0x1f}, 0x8086, 0x8c52, 0x060100)
		lpc.SetBAR32(0, 0x4000, pch)
		copy(lpc.Config[0xf0:], lpc.Config[0x10:0x14])
		lpc.Config[0xf0] |= 1
		for n := range uint8(2) {
			f := b.port(pci.Address{Device: 0x1c, Function: n}, 0x8086, 0x8c10+2*uint16(n), 1+n)
			if !locked {
				f.SetWritable(0xdb, 0x04)
			}
			b.card(1+n, 0x8086, 0x1533, 0x020000)
		}
		b.start()
		require.EqualValues(t, 0x100, pch[0x1014])
		require.Equal(t, locked, b.device("0000:01:00.0").Group == b.device("0000:02:00.0").Group)
	}
}

func TestPortsOfAnX520AreIsolated(t *testing.T) {
	b := newBoard(t)
	b.card(1, 0x8086, 0x10fb, 0x020000).Config[0x0e] = 0x80
	b.plug(pci.Address{Bus: 1, Function: 1}, 0x8086, 0x10fb, 0x020000).AddExpress(0, true)
	b.start()
	require.NotEqual(t, b.device("0000:01:00.0").Group, b.device("0000:01:00.1").Group)
}

func TestRequesterIDsOfOddDevices(t *testing.T) {
	b := newBoard(t)
	b.port(pci.Address{Device: 1}, 0x8086, 0x1901, 1)
	asm1083 := b.plug(pci.Address{Bus: 1}, 0x1b21, 0x1080, 0x060400)
	asm1083.Config[0x0e], asm1083.Config[0x19] = 1, 2
	adaptec := b.plug(pci.Address{Bus: 2, Device: 0x0e}, 0x9005, 0x0285, 0x010400)
	binary.LittleEndian.PutUint32(adaptec.Config[0x2c:], 0x02bc_9005)
	b.start()
	require.Equal(t, []uint16{0x0270, 0x0208, 0x0200}, b.devices[0].Requesters())
}
