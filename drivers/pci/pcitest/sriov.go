package pcitest

import (
	"encoding/binary"
	"time"

	"ringo/drivers/pci"
)

// SRIOV is a function's SR-IOV capability, by chapter 9 of the PCI Express Base Specification 5.0. It panics
// at what that leaves undefined. Each VF has FLR, and a 64-bit BAR 0 with a table of four MSI-X vectors.
type SRIOV struct {
	VFs []*Function
	// Routing returns First VF Offset and VF Stride.
	Routing func(numVFs int, ari bool) (offset, stride uint16)

	pf       *Function
	at       uint32
	size     uint64
	plugged  []pci.Address
	disabled time.Time
}

// VFProduct is the VFs' device ID.
const VFProduct = 0x10ed

// AddSRIOV gives a function with PCI Express that many VFs, whose BAR has no address. They are placed as an
// 82599's are: on the next bus without ARI.
func (f *Function) AddSRIOV(total int, barSize uint64) *SRIOV {
	s := &SRIOV{pf: f, at: f.AddExtended(0x10), size: barSize}
	s.Routing = func(_ int, ari bool) (uint16, uint16) {
		if ari {
			return 0x80, 2
		}
		return 0x180, 2
	}
	c, w := f.Config[s.at:], f.writable[s.at:]
	for off, v := range map[int]int{0x0c: total, 0x0e: total, 0x1a: VFProduct, 0x1c: 0x553, 0x20: 1, 0x24: 0xc} {
		binary.LittleEndian.PutUint16(c[off:], uint16(v))
	}
	w[0x08] = 0x19
	w[0x10] = 0xff
	w[0x11] = 0xff
	w[0x20] = 0x53
	w[0x21] = 0x05
	binary.LittleEndian.PutUint64(w[0x24:], -barSize)
	for range total {
		vf := NewFunction(0xffff, 0xffff, binary.LittleEndian.Uint32(f.Config[8:])>>8)
		vf.AddExpress(0, true)
		vf.AddMSIX(4, 0)
		clear(vf.Config[0x10:0x28])
		clear(vf.writable[0x10:0x28])
		vf.bars[0].size, vf.writable[4], vf.writable[5] = barSize, 4, 0
		s.VFs = append(s.VFs, vf)
	}
	f.sriov = s
	return s
}

// SetAddress is what firmware with SR-IOV does.
func (s *SRIOV) SetAddress(addr uint64) {
	binary.LittleEndian.PutUint64(s.pf.Config[s.at+0x24:], addr|0xc)
}

// Enabled returns how many VFs there are.
func (s *SRIOV) Enabled() int { return len(s.plugged) }

// reset resets the capability together with the PF. Only ARI Capable Hierarchy survives. The caller holds the PF's mu.
func (s *SRIOV) reset() {
	c := s.pf.Config[s.at:]
	c[0x08] &= 0x10
	c[0x10], c[0x11] = 0, 0
	s.SetAddress(0)
}

// written follows each write to the configuration space of the PF at an address.
func (s *SRIOV) written(m *Machine, pf pci.Address, off uint32) {
	s.pf.mu.Lock()
	c := s.pf.Config[s.at:]
	control, n, base := c[0x08], int(binary.LittleEndian.Uint16(c[0x10:])), binary.LittleEndian.Uint64(c[0x24:])&^0xf
	offset, stride := s.Routing(n, control&0x10 != 0)
	binary.LittleEndian.PutUint32(c[0x14:], uint32(stride)<<16|uint32(offset))
	s.pf.mu.Unlock()
	switch enable := control&1 != 0; {
	case enable && s.plugged != nil && off >= s.at+0x10 && off < s.at+0x40:
		panic("NumVFs, the page size or a VF BAR is written while VF Enable is set")
	case enable && s.plugged == nil:
		if time.Since(s.disabled) < time.Second {
			panic("VF Enable is set within a second of being cleared")
		}
		for i, vf := range s.VFs[:n] {
			vf.mu.Lock()
			vf.forget()
			vf.vfBAR, vf.ready = base+uint64(i)*s.size, time.Now().Add(100*time.Millisecond)
			if control&8 == 0 {
				vf.vfBAR = 0
			}
			vf.mu.Unlock()
			vf.gone.Store(false)
			s.plugged = append(s.plugged, pci.AddressOf(pf.Segment, pf.Requester()+offset+uint16(i)*stride))
			m.Plug(s.plugged[i], vf)
		}
	case !enable && s.plugged != nil:
		for _, a := range s.plugged {
			m.Unplug(a)
		}
		s.plugged, s.disabled = nil, time.Now()
	}
}
