package pci_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

func at(bus, device, function uint8) pci.Address {
	return pci.Address{Bus: bus, Device: device, Function: function}
}

// cells are registers that keep what is written.
type cells [64]byte

func (c *cells) Load(off uint32, width int) (v uint64) {
	for i := range width {
		v |= uint64(c[int(off)+i]) << (8 * i)
	}
	return v
}

func (c *cells) Store(off uint32, width int, v uint64) {
	for i := range width {
		c[int(off)+i] = byte(v >> (8 * i))
	}
}

func bridge(behind byte) *pcitest.Function {
	f := pcitest.NewFunction(0x8086, 1, 0x060400)
	f.Config[0x0e], f.Config[0x19] = 1, behind
	return f
}

// only is the one device of a machine.
func only(t *testing.T, m *pcitest.Machine, f *pcitest.Function) *pci.Device {
	m.Plug(at(0, 3, 0), f)
	list := pci.Scan(m)
	require.Len(t, list, 1)
	return list[0]
}

func TestScan(t *testing.T) {
	m := pcitest.New()
	disk := func() *pcitest.Function { return pcitest.NewFunction(0x1b36, 0x10, 0x010802) }
	multi := disk()
	multi.Config[0x0e] = 0x80
	multi.Config[0x08], multi.Config[0x2c], multi.Config[0x2e] = 7, 0xf4, 0x11
	m.Plug(at(0, 2, 0), multi)
	m.Plug(at(0, 2, 7), disk())
	m.Plug(at(0, 3, 0), disk())
	m.Plug(at(0, 3, 1), disk()) // not there: device 3 has one function only
	m.Plug(at(0, 4, 0), bridge(5))
	m.Plug(at(5, 1, 0), disk())
	m.Plug(at(5, 2, 0), bridge(6))
	m.Plug(at(6, 0, 0), bridge(5)) // a ring
	m.Plug(at(6, 9, 0), disk())
	m.Plug(at(0, 5, 0), bridge(0)) // the firmware has not set it up
	m.Plug(at(0x80, 0, 0), disk()) // another host bridge
	m.Plug(at(0x80, 1, 0), disk())
	var got []string
	for _, d := range pci.Scan(m) {
		got = append(got, d.Address.String())
	}
	require.Equal(t, []string{
		"0000:00:02.0", "0000:00:02.7", "0000:00:03.0", "0000:05:01.0", "0000:06:09.0", "0000:80:00.0", "0000:80:01.0",
	}, got)
	d := pci.Scan(m)[0]
	require.Equal(t, "0000:00:02.0 [1b36:0010]", d.String())
	require.EqualValues(t, 0x010802, d.Class)
	require.EqualValues(t, 7, d.Revision)
	require.EqualValues(t, 0xf4, d.SubVendor)
	require.EqualValues(t, 0x11, d.SubProduct)
}

func TestBARs(t *testing.T) {
	m := pcitest.New()
	f := pcitest.NewFunction(1, 2, 3)
	f.SetBAR(0, 64, false, &cells{})
	f.SetBAR(2, 8<<30, false, &cells{})
	f.SetBAR(4, 32, true, &cells{})
	d := only(t, m, f)
	d.Enable()
	for i, want := range map[int]pci.BAR{0: {Addr: 1 << 36, Size: 64, Wide: true, Prefetch: true}, 2: {Addr: 3 << 36, Size: 8 << 30, Wide: true, Prefetch: true}, 4: {Addr: 0x5000, Size: 32, Ports: true}} {
		b, err := d.BAR(i)
		require.NoError(t, err)
		require.Equal(t, want, b)
	}
	require.EqualValues(t, 7, d.Config.Load16(4), "it answers again")
	for _, i := range []int{-1, 5, 6} {
		_, err := d.BAR(i)
		require.ErrorIs(t, err, pci.ErrAbsent)
	}
	for _, i := range []int{0, 4} {
		r, err := d.Registers(i)
		require.NoError(t, err)
		r.Store32(8, 0x12345678)
		require.EqualValues(t, 0x5678, r.Load16(8))
		require.Panics(t, func() { r.Load32(64) })
	}
	f.SetBAR(0, 64, false, nil)
	f.Config[0x14] = 0
	_, err := d.BAR(0)
	require.ErrorContains(t, err, "no address")
	m.Unplug(d.Address)
	require.True(t, d.Gone())
	_, err = d.BAR(0)
	require.ErrorContains(t, err, "does not answer")
}

func TestCapabilities(t *testing.T) {
	m := pcitest.New()
	f := pcitest.NewFunction(1, 2, 3)
	d := only(t, m, f)
	require.Zero(t, d.Capability(pci.CapVendor), "no list")
	a := f.AddCapability(pci.CapVendor, []byte{16, 1})
	b := f.AddCapability(pci.CapVendor, []byte{16, 2})
	f.AddCapability(pci.CapPower, nil)
	require.Equal(t, b, d.Capability(pci.CapVendor))
	require.Equal(t, a, d.NextCapability(pci.CapVendor, b))
	require.Zero(t, d.NextCapability(pci.CapVendor, a))
	f.Config[a+1] = byte(b) // a ring
	require.Zero(t, d.Capability(pci.CapMSIX))
}

func TestInterrupts(t *testing.T) {
	for name, c := range map[string]struct {
		add  func(*pcitest.Function)
		want int
	}{
		"MSI-X": {func(f *pcitest.Function) { f.AddMSIX(3, 0) }, 2},
		"few":   {func(f *pcitest.Function) { f.AddMSIX(1, 0) }, 1},
		"MSI":   {(*pcitest.Function).AddMSI, 1},
		"line":  {func(*pcitest.Function) {}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := pcitest.New()
				f := pcitest.NewFunction(1, 2, 3)
				c.add(f)
				d := only(t, m, f)
				irqs, err := d.Interrupts(2)
				require.NoError(t, err)
				require.Len(t, irqs, c.want)
				_, err = d.Interrupts(1)
				require.ErrorContains(t, err, "already")
				for i, irq := range irqs {
					f.Interrupt(i)
					require.NoError(t, irq.Wait())
					irq.Done()
				}
				time.AfterFunc(time.Second, d.CloseInterrupts)
				require.Error(t, irqs[0].Wait())
				synctest.Wait()
				f.Interrupt(0) // silent
				irqs, err = d.Interrupts(2)
				require.NoError(t, err)
				f.Interrupt(len(irqs) - 1)
				require.NoError(t, irqs[len(irqs)-1].Wait())
				d.CloseInterrupts()
				m.Close()
			})
		})
	}
}

// TestSharedLine: a line comes again only when every driver has looked at its
// device.
func TestSharedLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pcitest.New()
		for i := range uint8(2) {
			m.Plug(at(0, i, 0), pcitest.NewFunction(1, 2, 3))
		}
		devices := pci.Scan(m)
		var irqs []pci.Interrupt
		for _, d := range devices {
			list, err := d.Interrupts(1)
			require.NoError(t, err)
			irqs = append(irqs, list[0])
		}
		before := m.Unmasked(11)
		m.Raise(11)
		for _, i := range irqs {
			require.NoError(t, i.Wait())
		}
		irqs[0].Done()
		irqs[0].Done()
		require.Equal(t, before, m.Unmasked(11), "one is still looking")
		irqs[1].Done()
		require.Equal(t, before+1, m.Unmasked(11))

		m.Raise(11)
		synctest.Wait()
		m.Raise(11) // once more, before anybody has looked
		synctest.Wait()
		irqs[0].Done()
		devices[1].CloseInterrupts()
		require.Equal(t, before+2, m.Unmasked(11), "whoever leaves is not waited for")
		m.Close()
	})
}

func TestReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pcitest.New()
		f := pcitest.NewFunction(1, 2, 3)
		d := only(t, m, f)
		require.ErrorIs(t, d.Reset(), pci.ErrAbsent)
		f.AddCapability(pci.CapExpress, []byte{2, 0, 0, 0, 0, 0x10, 0, 0, 0, 0})
		d.Enable()
		start := time.Now()
		require.NoError(t, d.Reset())
		require.GreaterOrEqual(t, time.Since(start), 100*time.Millisecond)
		require.EqualValues(t, 7, d.Config.Load16(4))
	})
}

func TestStart(t *testing.T) {
	m := pcitest.New()
	for i := range uint8(4) {
		m.Plug(at(0, i, 0), pcitest.NewFunction(1, uint16(i), 0x020000))
	}
	var got []uint16
	err := pci.Start(pci.Scan(m), []pci.Driver{
		{Name: "bad", Match: pci.ByID(1, 0, 3), Start: func(d *pci.Device) error {
			d.Enable()
			if d.Product == 3 {
				panic("a bug")
			}
			return errors.New("it is broken")
		}},
		{Name: "other", Match: pci.ByID(2, 1), Start: func(*pci.Device) error { panic("never") }},
		{Name: "good", Match: pci.ByClass(0x020000), Start: func(d *pci.Device) error {
			got = append(got, d.Product)
			return nil
		}},
	})
	require.Equal(t, []uint16{1, 2}, got)
	require.ErrorContains(t, err, "driver bad: it is broken")
	require.ErrorContains(t, err, "driver bad: 0000:00:03.0 [0001:0003]: panic: a bug")
	require.Zero(t, m.Config(at(0, 0, 0)).Load16(4)&4, "it uses no memory")
}

// TestSleep: a driver finds its device awake, and where the firmware has put it.
func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pcitest.New()
		f := pcitest.NewFunction(1, 2, 3)
		f.SetBAR(0, 64, false, &cells{})
		f.Sleep()
		d := only(t, m, f)
		before, err := d.BAR(0)
		require.NoError(t, err)
		require.NoError(t, pci.Start([]*pci.Device{d}, []pci.Driver{{Match: pci.ByID(1, 2), Start: func(d *pci.Device) error {
			require.Zero(t, d.Config.Load16(d.Capability(pci.CapPower)+4))
			now, err := d.BAR(0)
			require.Equal(t, before, now)
			return err
		}}}))
	})
}

// TestRootBusWithoutDeviceZero: on Xeon Scalable a root bus may begin with a root port at
// device 2. The IOMMU of a device is found by its bridges.
func TestRootBusWithoutDeviceZero(t *testing.T) {
	m := pcitest.New()
	m.Plug(at(0x17, 2, 0), bridge(0x18))
	m.Plug(at(0x17, 31, 0), pcitest.NewFunction(1, 2, 3))
	m.Plug(at(0x18, 0, 0), pcitest.NewFunction(1, 2, 3))
	list := pci.Scan(m)
	require.Len(t, list, 2)
	require.Len(t, list[0].Bridges, 1)
	require.Equal(t, at(0x17, 2, 0), list[0].Bridges[0].Address)
	require.Equal(t, at(0x17, 31, 0), list[1].Address)
}

func TestEnableIncludesBridges(t *testing.T) {
	const command, memoryAndMaster = 4, 6
	m := pcitest.New()
	m.Plug(at(0, 1, 0), bridge(1))
	m.Plug(at(0, 2, 0), bridge(3))
	m.Plug(at(1, 0, 0), bridge(2))
	m.Plug(at(2, 0, 0), pcitest.NewFunction(1, 2, 3))
	d := pci.Scan(m)[0]
	d.Enable()
	d.Disable() // other devices may be behind the same bridges
	require.EqualValues(t, memoryAndMaster, m.Config(at(0, 1, 0)).Load16(command))
	require.EqualValues(t, memoryAndMaster, m.Config(at(1, 0, 0)).Load16(command))
	require.Zero(t, m.Config(at(0, 2, 0)).Load16(command), "a bridge to other devices")
}

func TestFunction1Alias(t *testing.T) {
	for product, want := range map[uint16][]uint16{0x9123: {0x18, 0x19}, 0x9230: {0x18, 0x19}, 0x2241: {0x18}} {
		d := only(t, pcitest.New(), pcitest.NewFunction(0x1b4b, product, 0x010601))
		require.Equal(t, want, d.Requesters(), "%04x", product)
	}
}
