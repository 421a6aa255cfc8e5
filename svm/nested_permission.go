package svm

// This file is part of the loop in the nucleus. It reads L1's I/O and MSR permission maps (APM volume 2, sections
// 15.10.1 and 15.11). The processor never gets those maps.

import "ringo/x86"

// mapBit returns a bit of one of L1's permission maps. If the page is missing, it returns false and sets pageDue.
func (c *vcpuMem) mapBit(base, bit uint64) bool {
	at := base + bit/8
	page := c.guestPage(at, false)
	return page != nil && page[at%pageSize]>>(bit%8)&1 != 0
}

// portIntercepted reports whether L1's IOPM intercepts any byte of the exit's port access.
func (c *vcpuMem) portIntercepted() bool {
	info := c.vmcb.Control.ExitInfo1
	port := uint64(uint16(info >> ioPortShift))
	for i := range info >> ioSizeShift & ioSizeMask {
		if c.mapBit(c.nested().controls.iopm, port+i) {
			return true
		}
	}
	return false
}

// msrIntercepted reports whether L1's MSRPM intercepts the exit's access. An MSR outside the map always exits.
func (c *vcpuMem) msrIntercepted() bool {
	offset, shift, ok := msrpmPosition(uint32(c.area.GPR[x86.RCX]))
	return !ok || c.mapBit(c.nested().controls.msrpm, uint64(offset)*8+uint64(shift)+c.vmcb.Control.ExitInfo1&1)
}

// mergeMSRPM lets L2 access an MSR without an exit only if both the host and L1 allow that. All MSRs that the host may
// pass to L2 are in the map's first page.
func (c *vcpuMem) mergeMSRPM() {
	n := c.nested()
	var l1 *[pageSize]byte
	if n.controls.intercepts.has(ExitMSR) {
		if l1 = c.guestPage(n.controls.msrpm, false); l1 == nil {
			return
		}
	}
	for i := 0; i < len(n.passed) && n.passed[i].bits != 0xFF; i++ {
		offset, bits := n.passed[i].offset%pageSize, n.passed[i].bits
		if l1 != nil {
			bits |= l1[offset]
		}
		n.msrpm[offset] = bits
	}
	n.mergeDue = false
}
