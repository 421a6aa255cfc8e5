package pci

import (
	"errors"
	"fmt"
	"math/bits"
	"sync/atomic"
	"time"
)

// Single Root I/O Virtualization (PCI Express Base Specification 5.0, chapter 9).
const (
	extARI   = 0x0e // Linux: PCI_EXT_CAP_ID_ARI
	extSRIOV = 0x10 // Linux: PCI_EXT_CAP_ID_SRIOV

	sriovControl   = 0x08 // Linux: PCI_SRIOV_CTRL
	sriovInitial   = 0x0c // Linux: PCI_SRIOV_INITIAL_VF
	sriovTotal     = 0x0e // Linux: PCI_SRIOV_TOTAL_VF
	sriovNumVFs    = 0x10 // Linux: PCI_SRIOV_NUM_VF
	sriovOffset    = 0x14 // Linux: PCI_SRIOV_VF_OFFSET
	sriovStride    = 0x16 // Linux: PCI_SRIOV_VF_STRIDE
	sriovProduct   = 0x1a // Linux: PCI_SRIOV_VF_DID
	sriovPageSizes = 0x1c // Linux: PCI_SRIOV_SUP_PGSIZE
	sriovPageSize  = 0x20 // Linux: PCI_SRIOV_SYS_PGSIZE
	sriovBAR0      = 0x24 // Linux: PCI_SRIOV_BAR

	sriovEnable = 1 << 0 // Linux: PCI_SRIOV_CTRL_VFE
	sriovMemory = 1 << 3 // Linux: PCI_SRIOV_CTRL_MSE
	sriovARI    = 1 << 4 // Linux: PCI_SRIOV_CTRL_ARI

	expressDevCap2 = 0x24   // Linux: PCI_EXP_DEVCAP2
	ariForwarding  = 1 << 5 // in that and the second control register; Linux: PCI_EXP_DEVCTL2_ARI
	regSubordinate = 0x1a   // Linux: PCI_SUBORDINATE_BUS

	// vfEnableTime passes before a VF is accessed, and vfReadyTime may pass before it answers.
	vfEnableTime, vfReadyTime = 100 * time.Millisecond, time.Second
	// vfDisableTime passes after VF Enable was cleared, before the capability is used again.
	vfDisableTime = time.Second

	maxVFs = 256 // that Ringo enables of one function
)

// SRIOV is the SR-IOV capability of a physical function (PF). Check and Plan are for one goroutine at a
// time among all PFs, and Enable and Disable for one at a time on each.
type SRIOV struct {
	// Driver is set by a native driver that can serve virtual functions (VFs).
	Driver VFDriver

	pf       *Device
	at       uint32
	bus      *busSpace
	control  uint16 // with the VFs disabled
	pageSize uint32
	product  uint16
	routings []routing  // by NumVFs, less one
	firmware [nBARs]BAR // of the first VF, with the firmware's address or 0
	defect   error      // why it can have no VFs

	bars     [nBARs]BAR // of the first VF, after Plan
	vfs      []*Device
	planned  atomic.Bool
	enabled  bool
	disabled time.Time
}

// VFDriver is the part of a PF's driver that serves its VFs. Any goroutine may call it.
type VFDriver interface {
	// CheckVFs returns why the device cannot serve n VFs, or nil.
	CheckVFs(n int) error
	// StartVFs sets up the first n, which are enabled.
	StartVFs(n int) error
	// VFState describes one of them, counted from 0, or returns why it does not work.
	VFState(i int) (string, error)
}

// routing gives the requester IDs of the VFs, relative to the ID of their PF.
type routing struct{ offset, stride int }

// PrepareSRIOV sets Device.SRIOV of the PFs among all of a machine's devices. It disables the VFs that an
// earlier system has left, and sizes BARs, so no driver may run yet. ACS is enabled already.
func PrepareSRIOV(devices []*Device) {
	var pfs []*SRIOV
	for _, d := range devices {
		if at := d.ExtendedCapability(extSRIOV); at != 0 && at <= 0x1000-0x40 {
			d.Wake()
			s := &SRIOV{pf: d, at: at, enabled: d.Config.Load16(at+sriovControl)&sriovEnable != 0}
			s.Disable()
			d.SRIOV, pfs = s, append(pfs, s)
		}
	}
	if pfs == nil {
		return
	}
	buses, leaking := map[Address]*busSpace{}, leakingSwitches(devices)
	for _, s := range pfs {
		time.Sleep(time.Until(s.disabled.Add(vfDisableTime)))
		key := Address{Segment: s.pf.Segment, Bus: s.pf.Bus}
		if buses[key] == nil {
			buses[key] = surveyBus(s.pf)
			if buses[key].ari { // only a device's first PF has the bit
				s.control = sriovARI
			}
		}
		s.bus = buses[key]
		s.bus.pfs = append(s.bus.pfs, s)
		if s.defect = s.read(); s.defect == nil {
			s.defect = s.pf.isolatesVFs(leaking)
		}
	}
}

// read sets the page size, on which the VFs' BARs depend, and ARI, on which their requester IDs do.
func (s *SRIOV) read() error {
	c := s.pf.Config
	c.Store16(s.at+sriovControl, s.control)
	sizes := c.Load32(s.at + sriovPageSizes)
	if sizes == 0 {
		return errors.New("its SR-IOV capability has no page size")
	}
	s.pageSize = 1 << bits.TrailingZeros32(sizes)
	c.Store32(s.at+sriovPageSize, s.pageSize)
	s.product = c.Load16(s.at + sriovProduct)
	for i := 0; i < nBARs; i++ {
		if s.firmware[i], _ = s.pf.sizeBAR(s.at+sriovBAR0+4*uint32(i), i < nBARs-1); s.firmware[i].Wide {
			i++
		}
	}
	defer c.Store16(s.at+sriovNumVFs, 0)
	for n := range min(c.Load16(s.at+sriovTotal), c.Load16(s.at+sriovInitial), maxVFs) {
		c.Store16(s.at+sriovNumVFs, n+1)
		s.routings = append(s.routings, s.routing(int(n)+1))
	}
	for i, b := range s.firmware {
		if b.Ports || b.Size%4096 != 0 {
			return fmt.Errorf("its VF BAR %d is not whole pages of memory", i)
		}
	}
	switch {
	case s.Total() == 0:
		return errors.New("it offers no virtual functions; SR-IOV may be off in the card's own firmware")
	case !s.pf.HasFLR():
		return errors.New("it has no function-level reset, which SR-IOV requires")
	}
	return nil
}

// routing reads what holds while NumVFs is n.
func (s *SRIOV) routing(n int) routing {
	r := routing{offset: int(s.pf.Config.Load16(s.at + sriovOffset))}
	if n > 1 {
		r.stride = int(s.pf.Config.Load16(s.at + sriovStride))
	}
	return r
}

// Total returns how many VFs the device offers.
func (s *SRIOV) Total() int { return len(s.routings) }

// Planned reports whether Plan has succeeded. Any goroutine may call it.
func (s *SRIOV) Planned() bool { return s.planned.Load() }

// Check returns why the PF cannot have n VFs, or nil.
func (s *SRIOV) Check(n int) error {
	_, _, err := s.layOut(n)
	return err
}

func (s *SRIOV) layOut(n int) (addresses []Address, bars [nBARs]BAR, err error) {
	switch {
	case s.defect != nil:
		return nil, bars, s.defect
	case n < 1 || n > s.Total():
		return nil, bars, fmt.Errorf("it has at most %d virtual functions", s.Total())
	}
	if addresses, err = s.bus.route(s, n); err == nil {
		bars, err = s.bus.place(s, n)
	}
	return addresses, bars, err
}

// Plan reserves requester IDs and MMIO space for n VFs until the machine restarts, and returns the VFs.
// They answer only while they are enabled. It succeeds once.
func (s *SRIOV) Plan(n int) ([]*Device, error) {
	if s.vfs != nil {
		return nil, errors.New("it has its virtual functions already")
	}
	addresses, bars, err := s.layOut(n)
	if err != nil {
		return nil, err
	}
	s.bars = bars
	s.planned.Store(true)
	for i, a := range addresses {
		pf := s.pf
		s.vfs = append(s.vfs, &Device{
			Address: a, Vendor: pf.Vendor, Product: s.product, Class: pf.Class, Bridges: pf.Bridges, PF: pf, vf: i,
			Config: vfConfig{pf.m.Config(a), uint32(s.product)<<16 | uint32(pf.Vendor)}, m: pf.m, mem: pf.m.DMA(),
		})
	}
	return s.vfs, nil
}

// Enable creates the first n of the planned VFs. It writes all that a reset of the PF has cleared.
func (s *SRIOV) Enable(n int) error {
	if s.enabled || n < 1 || n > len(s.vfs) {
		return fmt.Errorf("%v: %d virtual functions are not planned, or some are enabled", s.pf, n)
	}
	time.Sleep(time.Until(s.disabled.Add(vfDisableTime)))
	c := s.pf.Config
	c.Store16(s.at+sriovControl, s.control)
	c.Store32(s.at+sriovPageSize, s.pageSize)
	for i, b := range s.bars {
		at := s.at + sriovBAR0 + 4*uint32(i)
		if b.Size != 0 {
			c.Store32(at, uint32(b.Addr))
			if b.Wide {
				c.Store32(at+4, uint32(b.Addr>>32))
			}
		}
	}
	c.Store16(s.at+sriovNumVFs, uint16(n))
	if r := s.routing(n); int(s.pf.Requester())+r.offset+(n-1)*r.stride != int(s.vfs[n-1].Requester()) || r.offset != s.routings[len(s.vfs)-1].offset {
		return fmt.Errorf("%v: %d virtual functions would not have the requester IDs that the IOMMU knows", s.pf, n)
	}
	s.enabled = true
	c.Store16(s.at+sriovControl, s.control|sriovEnable|sriovMemory)
	end := time.Now().Add(vfReadyTime)
	time.Sleep(vfEnableTime)
	for _, vf := range s.vfs[:n] {
		for vf.Gone() {
			if time.Now().After(end) {
				s.Disable()
				return fmt.Errorf("%v: its virtual function %v does not answer", s.pf, vf.Address)
			}
			time.Sleep(10 * time.Millisecond)
		}
		vf.enableACS()
	}
	return nil
}

// Disable removes the VFs. Nobody accesses them any more.
func (s *SRIOV) Disable() {
	if s.enabled {
		s.pf.Config.Store16(s.at+sriovControl, s.control)
		s.enabled, s.disabled = false, time.Now()
	}
}

// vfBAR returns a BAR of a VF, which is a slice of the corresponding BAR in the PF's SR-IOV capability.
func (d *Device) vfBAR(i int) (BAR, error) {
	b := d.PF.SRIOV.bars[i]
	if b.Size == 0 {
		return BAR{}, fmt.Errorf("%v: base address register %d: %w", d, i, ErrAbsent)
	}
	b.Addr += uint64(d.vf) * b.Size
	return b, nil
}

// vfConfig is a VF's configuration space with its IDs, which the hardware reads as ones, and without the
// interrupt pin that some VFs wrongly report.
type vfConfig struct {
	Registers
	id uint32
}

func (c vfConfig) Load32(off uint32) uint32 {
	switch {
	case off == regVendor && c.Registers.Load32(regCommand) != ^uint32(0):
		return c.id
	case off == regLine:
		return 0
	}
	return c.Registers.Load32(off)
}

func (c vfConfig) Load16(off uint32) uint16 {
	if word := off &^ 3; word == regVendor || word == regLine {
		return uint16(c.Load32(word) >> (off & 3 * 8))
	}
	return c.Registers.Load16(off)
}

func (c vfConfig) Load8(off uint32) uint8 {
	if word := off &^ 3; word == regVendor || word == regLine {
		return uint8(c.Load32(word) >> (off & 3 * 8))
	}
	return c.Registers.Load8(off)
}
