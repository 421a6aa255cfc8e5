package passthrough

import (
	"encoding/binary"
	"errors"

	"ringo/internal/passthrough"
)

// The SR-IOV capability (PCI Express Base Specification 5.0, section 9.3.3).
const (
	extSRIOV = 0x10 // Linux: PCI_EXT_CAP_ID_SRIOV

	sriovCap       = 0x04 // Linux: PCI_SRIOV_CAP
	sriovControl   = 0x08 // Linux: PCI_SRIOV_CTRL
	sriovTotal     = 0x0e // Linux: PCI_SRIOV_TOTAL_VF
	sriovNumVFs    = 0x10 // Linux: PCI_SRIOV_NUM_VF
	sriovLink      = 0x12 // Linux: PCI_SRIOV_FUNC_LINK
	sriovOffset    = 0x14 // Linux: PCI_SRIOV_VF_OFFSET
	sriovStride    = 0x16 // Linux: PCI_SRIOV_VF_STRIDE
	sriovProduct   = 0x1a // Linux: PCI_SRIOV_VF_DID
	sriovPageSizes = 0x1c // Linux: PCI_SRIOV_SUP_PGSIZE
	sriovPageSize  = 0x20 // Linux: PCI_SRIOV_SYS_PGSIZE
	sriovSize      = 0x40

	sriovMigrates = 1 << 0 // Linux: PCI_SRIOV_CAP_VFM
	sriovEnable   = 1 << 0 // Linux: PCI_SRIOV_CTRL_VFE
	sriovMemory   = 1 << 3 // Linux: PCI_SRIOV_CTRL_MSE

	// vfOffset puts the VFs' requester IDs on the buses after the root bus, where the guest has no device.
	vfOffset, lastVFBus = 0x100, 2
)

var errAbsent = errors.New("its physical function has just been reset; try again")

// sriov is the emulated SR-IOV capability of a physical function (PF), by which the guest's driver enables
// the virtual functions (VFs). The guest never gets those: it sees no VF BARs, and an InitialVFs of 0, which
// a PF with VF Migration may have, and after which Linux looks for no VF. function.mu guards it.
type sriov struct {
	host     passthrough.PF
	at       uint32
	function uint8 // the guest's device and function number
	control  uint8
	numVFs   [2]byte
}

func (s *sriov) has(at uint32) bool { return s != nil && at >= s.at+sriovCap && at < s.at+sriovSize }

func (s *sriov) read(at uint32, p []byte) {
	var r [sriovSize]byte
	total, product := s.host.VFs()
	r[sriovCap], r[sriovControl], r[sriovLink] = sriovMigrates, s.control, s.function
	r[sriovPageSizes], r[sriovPageSize] = 1, 1 // 4 KiB
	copy(r[sriovNumVFs:], s.numVFs[:])
	for off, v := range map[int]uint16{sriovTotal: uint16(total), sriovOffset: vfOffset, sriovStride: 1, sriovProduct: product} {
		binary.LittleEndian.PutUint16(r[off:], v)
	}
	copy(p, r[at-s.at:])
}

// write takes an access within one double word. VF Enable stays clear if the host refuses.
func (s *sriov) write(at uint32, p []byte) error {
	was := s.control & sriovEnable
	for i, b := range p {
		switch off := at - s.at + uint32(i); {
		case off == sriovControl:
			s.control = b & (sriovEnable | sriovMemory)
		case off&^1 == sriovNumVFs && was == 0:
			s.numVFs[off&1] = b
		}
	}
	if s.control&sriovEnable == was {
		return nil
	}
	n := 0
	if was == 0 {
		n = int(binary.LittleEndian.Uint16(s.numVFs[:]))
	}
	err := s.host.SetVFs(n)
	if err != nil {
		s.control &^= sriovEnable
	}
	return err
}

// reset follows one of the PF, which has disabled the VFs.
func (s *sriov) reset() {
	if s != nil {
		s.control, s.numVFs = 0, [2]byte{}
	}
}

// LastBus returns the last bus number that the guest's root complex must claim.
func (d *Devices) LastBus() uint8 {
	for _, f := range d.functions {
		if f.sriov != nil {
			return lastVFBus
		}
	}
	return 0
}

// watch has a VF follow its presence, until unwatch.
func (f *function) watch() error {
	if vf, is := f.host.(passthrough.VF); is && !vf.Watch(f.setPresent) {
		return errAbsent
	}
	return nil
}

func (f *function) unwatch() {
	if vf, is := f.host.(passthrough.VF); is {
		vf.Watch(nil)
	}
}

// setPresent keeps the guest running while its VF is absent: the BARs read as all ones, like an unplugged device. When
// the VF returns, the guest's bus mastering and interrupts are applied to it again.
func (f *function) setPresent(present bool) {
	resume := f.suspend()
	f.absent, f.lost = !present, f.lost && !present // it comes back in its reset state
	resume()
	f.follow()
}
