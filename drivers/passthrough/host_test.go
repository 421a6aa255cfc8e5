package passthrough

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/internal/passthrough"
)

// fakeIOMMU records what is attached.
type fakeIOMMU struct {
	attached int
	fail     error // of a detach
	reserved map[pci.Address][]passthrough.Range
}

func (*fakeIOMMU) AddVF(d *pci.Device) error {
	d.SendBy(identity{})
	return nil
}
func (*fakeIOMMU) Covers(*pci.Device) bool                      { return true }
func (i *fakeIOMMU) Reserved(d *pci.Device) []passthrough.Range { return i.reserved[d.Address] }
func (i *fakeIOMMU) Attach([]*pci.Device, []passthrough.Extent, []passthrough.Range) (func() error, error) {
	i.attached++
	return func() error {
		i.attached--
		return i.fail
	}, nil
}

type identity struct{}

func (identity) Remap(addr uint64, data uint32) (uint64, uint32, error) { return addr, data, nil }
func (identity) Forget()                                                {}

// server is a machine with each kind of slot.
type server struct {
	*Host
	m         *pcitest.Machine
	iommu     fakeIOMMU
	functions map[string]*pcitest.Function
}

const (
	nvme     = "0000:01:00.0" // FLR, behind a root port with ACS
	hba0     = "0000:02:00.0" // two functions with neither ACS nor a reset of their own
	hba1     = "0000:02:00.1"
	port0    = "0000:03:00.0" // two functions with ACS and FLR
	port1    = "0000:03:00.1"
	switched = "0000:06:00.0" // behind a switch's port without ACS, which reaches the next
	neighbor = "0000:07:00.0"
	onboard  = "0000:00:1f.2" // a function of the chip set's device
	old      = "0000:00:10.0" // conventional PCI without a reset
)

func newServer(t *testing.T) *server {
	s := &server{m: pcitest.New(), functions: map[string]*pcitest.Function{}}
	const endpoint, root, upstream, downstream, conventional = 0, 4, 5, 6, 0xff
	plug := func(bus, device, function uint8, class uint32, kind byte, flr, acs bool) *pcitest.Function {
		f, a := pcitest.NewFunction(0x1000, 0x97, class), pci.Address{Bus: bus, Device: device, Function: function}
		if kind != conventional {
			f.AddExpress(kind, flr)
		}
		if acs {
			f.AddExtended(0x0d, 0x1f, 0, 0, 0)
		}
		if class != 0x060400 {
			f.AddMSIX(4, 2)
			f.Config[0x1d] = byte(len(s.functions)) // a BAR of its own
		}
		s.m.Plug(a, f)
		s.functions[a.String()] = f
		return f
	}
	bridge := func(bus, device, behind uint8, kind byte, acs bool) {
		f := plug(bus, device, 0, 0x060400, kind, false, acs)
		f.Config[0x0e], f.Config[0x19] = 1, behind
	}
	for i := range uint8(4) {
		bridge(0, 1+i, 1+i, root, true)
	}
	bridge(4, 0, 5, upstream, false)
	bridge(5, 0, 6, downstream, false)
	bridge(5, 1, 7, downstream, true)
	plug(1, 0, 0, 0x010802, endpoint, true, false)
	for n := range uint8(2) {
		plug(2, 0, n, 0x0c0400, endpoint, false, false).Config[0x0e] = 0x80
		plug(3, 0, n, 0x020000, endpoint, true, true).Config[0x0e] = 0x80
		plug(6+n, 0, 0, 0x020000, endpoint, true, false)
	}
	plug(0, 0x10, 0, 0x010400, conventional, false, false)
	plug(0, 0x1f, 0, 0x060100, conventional, false, false).Config[0x0e] = 0x80
	plug(0, 0x1f, 2, 0x010601, conventional, false, false)
	devices := pci.Scan(s.m)
	for _, d := range devices {
		d.EnableACS()
		d.SendBy(identity{})
	}
	s.Host = New(Config{Devices: devices, IOMMU: &s.iommu, Vectors: 3})
	t.Cleanup(s.m.Close)
	return s
}

func (s *server) device(address string) passthrough.Device {
	for _, d := range s.Devices() {
		if d.Address == address {
			return d
		}
	}
	panic(address)
}

func (s *server) claim(owner string, addresses ...string) (passthrough.Assignment, error) {
	c := passthrough.Claim{Owner: owner}
	for _, a := range addresses {
		c.Requests = append(c.Requests, passthrough.Request{Address: a})
	}
	return s.Claim(c)
}

func TestGroupsAndResets(t *testing.T) {
	s := newServer(t)
	together := func(a, b string) bool { return s.device(a).Group == s.device(b).Group }
	require.True(t, together(hba0, hba1))
	require.False(t, together(port0, port1))
	require.False(t, together(nvme, hba0))
	require.False(t, together(old, onboard))
	require.True(t, together(switched, neighbor))
	for address, want := range map[string]passthrough.ResetMethod{nvme: "flr", hba1: "bus", old: "none"} {
		require.Equal(t, want, s.device(address).Reset, address)
	}
}

func TestRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.iommu.reserved = map[pci.Address][]passthrough.Range{{Bus: 3}: {{Start: 0xe8000, Size: 0x1000}}}
		s.devices[len(s.devices)-1].SetDriver("igb")
		first, err := s.claim("VM a", hba0)
		require.NoError(t, err)
		for want, addresses := range map[string][]string{
			"VM a has it": {nvme, hba0}, "VM a has another device of its isolation group": {hba1},
			"0000:00:1f.0 is in its isolation group, and it is a part of the chip set": {onboard},
			"0000:07:00.0 is in its isolation group, and Ringo's driver igb uses it":   {switched},
			"accept that with reset: none":                                             {old}, "none at that address": {"0000:09:00.0"}, "named twice": {nvme, nvme}, "RMRR": {port0},
		} {
			_, err := s.claim("VM b", addresses...)
			require.ErrorIs(t, err, passthrough.ErrRefused)
			require.ErrorContains(t, err, want)
		}
		require.Empty(t, s.device(nvme).Owner, "a refused claim takes nothing")
		require.Equal(t, "VM a", s.device(hba1).Owner)
		require.NoError(t, first.Close())
		require.Empty(t, s.device(hba1).Owner)

		driver, err := s.Claim(passthrough.Claim{Owner: "driver VM", DriverVM: true, Requests: []passthrough.Request{{Address: port0}, {Address: old, NoReset: true}}})
		require.NoError(t, err)
		require.Len(t, driver.Reserved(), 1)
	})
}

// TestOwnersChange: each owner finds the functions reset, at the firmware's addresses, without DMA and
// without No Snoop.
func TestOwnersChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		for round := range int32(2) {
			a, err := s.claim("VM a", nvme, hba0, hba1)
			require.NoError(t, err)
			released := false
			require.NoError(t, a.Attach(nil, func() { released = s.iommu.attached == 0 }))
			for _, f := range a.Functions() {
				fake := s.functions[f.Info().Address]
				require.Equal(t, 2*round+1, fake.Resets.Load())
				require.Equal(t, []byte{0x02, 0x04}, []byte{fake.Config[4] & 6, fake.Config[5]}, "memory space, no DMA, no INTx")
				require.Zero(t, fake.Config[0x49]&0x08)
				require.EqualValues(t, 3<<4, fake.Config[0x1c], "BAR 2")
				require.Equal(t, f.Info().Address == nvme, f.Info().ResetsAlone)
				f.SetMaster(true)
			}
			require.NoError(t, a.Close())
			require.True(t, released)
			require.Equal(t, 2*round+2, s.functions[hba1].Resets.Load())
			require.Zero(t, s.functions[nvme].Config[4]&4)
		}
	})
}

func TestIOMMUThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		a, err := s.claim("VM a", hba0)
		require.NoError(t, err)
		require.NoError(t, a.Attach(nil, func() { t.Error("the RAM is released") }))
		s.iommu.fail = errors.New("it does not answer")
		require.ErrorContains(t, a.Close(), "not used again")
		require.Error(t, a.Close())
		require.Contains(t, s.device(hba1).Refusal, "restart the node")
	})
}

func TestVectorsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		a, err := s.claim("VM a", nvme)
		require.NoError(t, err)
		f := a.Functions()[0]
		for range 2 {
			require.NoError(t, f.SetInterrupts(passthrough.MSIX))
			signals := make(chan int, 1)
			for n := range 3 {
				require.NoError(t, f.Connect(n, func() { signals <- n }))
			}
			require.ErrorContains(t, f.Connect(3, nil), "all 3 interrupt vectors")
			s.functions[nvme].Interrupt(3)
			s.functions[nvme].Interrupt(2)
			require.Equal(t, 2, <-signals)
		}
		require.NoError(t, a.Close())
		require.Zero(t, s.vectors.Load())
	})
}
