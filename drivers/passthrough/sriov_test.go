package passthrough

import (
	"encoding/binary"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/internal/passthrough"
)

const (
	pf0, pf1 = "0000:01:00.0", "0000:01:00.1"
	window0  = 0x7000_0000 // 1 MiB, of which the PFs' BARs take the first 8 KiB
	vfBytes  = 64 << 10
)

// slot is a root port with a NIC, whose two PFs offer 16 VFs each.
type slot struct {
	server
	port  *pcitest.Function
	acs   uint32
	sriov [2]*pcitest.SRIOV
	pfs   []*pci.Device
}

func newSlot(t *testing.T, change func(*slot)) *slot {
	s := &slot{m: pcitest.New(), port: pcitest.NewFunction(0x8086, 1, 0x060400)}
	s.port.AddExpress(4, false)
	s.acs = s.port.AddExtended(0x0d, 0x1f, 0, 0, 0)
	s.port.Config[0x0e] = 1
	s.port.Config[0x19] = 1
	s.port.Config[0x1a] = 1
	s.port.Config[0x64] = 1 << 5
	s.port.SetWritable(0x68, 0xff)
	binary.LittleEndian.PutUint32(s.port.Config[0x20:], window0|window0>>16)
	s.m.Plug(pci.Address{Device: 1}, s.port)
	for i := range s.sriov {
		f := pcitest.NewFunction(0x8086, 0x10fb, 0x020000)
		f.AddExpress(0, true)
		f.AddMSIX(4, 0)
		binary.LittleEndian.PutUint64(f.Config[0x10:], uint64(window0+i<<12|0xc))
		f.AddExtended(0x0d, 0x1f, 0, 0, 0)
		f.AddExtended(0x0e)
		f.Config[0x0e], s.sriov[i] = 0x80, f.AddSRIOV(16, vfBytes)
		s.m.Plug(pci.Address{Bus: 1, Function: uint8(i)}, f)
	}
	s.sriov[1].Routing = func(int, bool) (uint16, uint16) { return 0x80, 2 } // it follows the first PF's ARI
	if change != nil {
		change(s)
	}
	s.pfs = pci.Scan(s.m)
	for _, d := range s.pfs {
		d.EnableACS()
		d.SendBy(identity{})
	}
	s.Host = New(Config{Devices: s.pfs, IOMMU: &s.iommu, Vectors: 3})
	t.Cleanup(s.m.Close)
	return s
}

// driverVM claims a PF.
func (s *slot) driverVM(t *testing.T, address string) (passthrough.Assignment, passthrough.PF) {
	a, err := s.Claim(passthrough.Claim{Owner: "driver VM", DriverVM: true, Requests: []passthrough.Request{{Address: address}}})
	require.NoError(t, err)
	require.NoError(t, a.Attach(nil, func() {}))
	return a, a.Functions()[0].(passthrough.PF)
}

// barOf enables a PF's n VFs, and returns the BAR of one.
func (s *slot) barOf(t *testing.T, pf string, n int, vf string) passthrough.Range {
	require.NoError(t, s.CreateVFs(pf, n))
	_, f := s.driverVM(t, pf)
	require.NoError(t, f.SetVFs(n))
	a, err := s.claim("VM "+vf, vf)
	require.NoError(t, err)
	return a.Functions()[0].Info().BARs[0].Range
}

func config32(f passthrough.Function, off uint32) uint32 {
	var p [4]byte
	f.ReadConfig(off, p[:])
	return binary.LittleEndian.Uint32(p[:])
}

func TestVFsAreRefusedByName(t *testing.T) {
	noARI := func(s *slot) { s.port.Config[0x64] = 0 }
	for _, c := range []struct {
		change  func(*slot)
		address string
		n       int
		want    string
	}{
		{nil, pf0, 17, "at most 16 virtual functions"},
		{nil, pf0, 16, "16 virtual functions need 1024 KiB of MMIO space"},
		{noARI, pf0, 1, "need bus number 02, and its slot's end at 01"},
		{noARI, pf1, 1, "need ARI"},
		{func(s *slot) { s.port.SetWritable(s.acs+6, 0) }, pf0, 1, "the bridge 0000:00:01.0 above it lacks ACS"},
		{func(s *slot) { s.sriov[0].Routing = func(int, bool) (uint16, uint16) { return 1, 1 } }, pf0, 1, "would be at 0000:01:00.1"},
		{func(s *slot) { s.sriov[0].Routing = func(int, bool) (uint16, uint16) { return 8, 0 } }, pf0, 2, "would be at 0000:01:01.0"},
	} {
		s := newSlot(t, c.change)
		require.ErrorContains(t, s.CheckVFs(c.address, c.n), c.want)
		require.ErrorContains(t, s.CreateVFs(c.address, c.n), c.want)
		require.Len(t, s.Devices(), 2)
	}
	require.ErrorContains(t, newServer(t).CheckVFs(nvme, 1), "it has no SR-IOV")
}

func TestVFsGetIDsAndAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlot(t, nil)
		require.Equal(t, passthrough.Range{Start: window0 + 3*vfBytes, Size: vfBytes}, s.barOf(t, pf0, 10, "0000:01:10.4"))
		require.ErrorContains(t, s.CheckVFs(pf1, 6), "MMIO space")
		require.NoError(t, s.CheckVFs(pf0, 15), "its own space is free at the next start")
		require.EqualValues(t, window0+11*vfBytes, s.barOf(t, pf1, 5, "0000:01:10.1").Start)
		groups := map[int]bool{}
		for _, d := range s.Devices() {
			groups[d.Group] = true
		}
		require.Len(t, groups, 2+10+5)

		s = newSlot(t, func(s *slot) { // the firmware has done its part, and the stride depends on NumVFs
			s.port.Config[0x64], s.port.Config[0x1a] = 0, 2
			s.sriov[0].SetAddress(window0 + 8*vfBytes)
			s.sriov[0].Routing = func(n int, _ bool) (uint16, uint16) { return 0x100, uint16(16 / max(n, 1)) }
		})
		require.EqualValues(t, window0+9*vfBytes, s.barOf(t, pf0, 4, "0000:02:00.4").Start)
	})
}

func TestVFsOfAnEarlierSystemAreDisabled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlot(t, func(s *slot) {
			c := s.m.Config(pci.Address{Bus: 1})
			c.Store16(0x190, 3)
			c.Store16(0x188, 9)
			require.Equal(t, 3, s.sriov[0].Enabled())
			time.Sleep(time.Second)
		})
		require.Zero(t, s.sriov[0].Enabled())
		s.barOf(t, pf0, 2, "0000:01:10.0")
	})
}

// TestVFsOutliveTheirDriverVM: a VM keeps its VF, at the same address, and never meets it half gone.
func TestVFsOutliveTheirDriverVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const address = "0000:01:10.2"
		s := newSlot(t, nil)
		require.NoError(t, s.CreateVFs(pf0, 2))
		_, err := s.claim("VM a", pf0)
		require.ErrorContains(t, err, "it has virtual functions")
		_, err = s.claim("VM a", address)
		require.ErrorContains(t, err, "no driver VM of its physical function has enabled it")
		driver, pf := s.driverVM(t, pf0)
		require.ErrorContains(t, pf.SetVFs(3), "not planned")
		require.NoError(t, pf.SetVFs(2))
		require.Equal(t, passthrough.Device{
			Address: address, Vendor: 0x8086, Product: pcitest.VFProduct, Class: 0x020000, Group: 3, Reset: passthrough.ResetFLR,
			PF: pf0, DriverVMRefusal: "it is a virtual function",
		}, s.device(address))

		a, err := s.claim("VM a", address)
		require.NoError(t, err)
		require.NoError(t, a.Attach(nil, func() {}))
		vf, model := a.Functions()[0].(passthrough.VF), s.sriov[0].VFs[1]
		var changes []bool
		require.True(t, vf.Watch(func(present bool) {
			changes = append(changes, present)
			require.EqualValues(t, pcitest.VFProduct<<16|0x8086, config32(vf, 0), "it answers while the guest lets go")
		}))
		require.Zero(t, config32(vf, 0x3c), "no INTx")
		require.Zero(t, vf.Info().Number)
		for _, lose := range []func() error{pf.Reset, func() error { return pf.SetVFs(0) }, driver.Close} {
			signal := make(chan bool, 1)
			require.NoError(t, vf.SetInterrupts(passthrough.MSIX))
			require.NoError(t, vf.Connect(1, func() { signal <- true }))
			model.Interrupt(1)
			<-signal

			changes = nil
			require.NoError(t, lose())
			require.Zero(t, s.sriov[0].Enabled())
			require.Zero(t, s.vectors.Load())
			require.Equal(t, ^uint32(0), config32(vf, 0))
			require.NoError(t, errors.Join(vf.Reset(), vf.SetInterrupts(passthrough.MSIX), vf.Connect(0, nil), a.Reset()))
			if s.device(pf0).Owner == "" {
				_, pf = s.driverVM(t, pf0)
			}
			require.NoError(t, pf.SetVFs(2))
			require.Equal(t, []bool{false, true}, changes)
			_, err := s.m.Memory(vf.Info().BARs[0].Start, vfBytes)
			require.NoError(t, err, "the VF is where it was")
		}
		require.NoError(t, pf.SetVFs(0))
		changes = nil
		require.NoError(t, a.Close(), "while the VF is absent")
		require.NoError(t, pf.SetVFs(1))
		require.Empty(t, changes)
		require.Empty(t, s.device("0000:01:10.0").Refusal)
		require.NotEmpty(t, s.device(address).Refusal, "the driver has enabled fewer")
	})
}

type vfDriver struct{ start error }

func (vfDriver) CheckVFs(int) error   { return nil }
func (d vfDriver) StartVFs(int) error { return d.start }
func (vfDriver) VFState(i int) (string, error) {
	if i > 0 {
		return "", errors.New("offline")
	}
	return "namespace 2", nil
}

func TestVFsOfNativeDrivers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlot(t, nil)
		s.pfs[0].SetDriver("igb")
		require.ErrorContains(t, s.CreateVFs(pf0, 2), "its driver igb has no SR-IOV")
		s.pfs[0].SRIOV.Driver = vfDriver{}
		require.NoError(t, s.CreateVFs(pf0, 2))
		require.Equal(t, "namespace 2", s.device("0000:01:10.0").Remark)
		require.Equal(t, "offline", s.device("0000:01:10.2").Refusal)
		_, err := s.claim("VM a", "0000:01:10.0")
		require.NoError(t, err)

		s.pfs[1].SetDriver("nvme")
		s.pfs[1].SRIOV.Driver = vfDriver{errors.New("no resources")}
		require.ErrorContains(t, s.CreateVFs(pf1, 2), "no resources")
		require.Zero(t, s.sriov[1].Enabled())
		require.Len(t, s.Devices(), 4)
	})
}
