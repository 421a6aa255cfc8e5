package pci

// The equivalent of ACS in the root ports of Intel's older chip sets.
const (
	pchPortConfig = 0xd8    // MPC, of a port
	pchCheckBus   = 1 << 26 // it validates the source of requests

	lpcDevice    = 31
	lpcRCBA      = 0xf0 // the address of the chip set's registers
	rcbaEnabled  = 1
	rcbaBytes    = 0x4000
	rcbaPeers    = 0x1014 // UPDCR
	peerDecoding = 0x3f
	rcbaStraps   = 0x1104 // BSPR
	strapNoPeers = 3 << 8
)

// pchRegisters returns the registers of a root port's chip set. It returns nil if d is not a root port of such a chip
// set, or if the firmware hides the registers.
func (d *Device) pchRegisters() Registers {
	if kind, _ := d.expressType(); kind != typeRootPort || !pchPort(d) {
		return nil
	}
	rcba := d.m.Config(Address{Segment: d.Segment, Bus: d.Bus, Device: lpcDevice}).Load32(lpcRCBA)
	if rcba&rcbaEnabled == 0 || rcba == ^uint32(0) {
		return nil
	}
	r, err := d.m.Memory(uint64(rcba&^(rcbaBytes-1)), rcbaBytes)
	if err != nil {
		return nil
	}
	return r
}

func forwardsToPeers(pch Registers) bool {
	return pch.Load32(rcbaStraps)&strapNoPeers != strapNoPeers && pch.Load32(rcbaPeers)&peerDecoding != 0
}

func (d *Device) isolatePCHPort() {
	pch := d.pchRegisters()
	if pch == nil {
		return
	}
	if forwardsToPeers(pch) {
		pch.Store32(rcbaPeers, pch.Load32(rcbaPeers)&^peerDecoding)
	}
	d.Config.Store32(pchPortConfig, d.Config.Load32(pchPortConfig)|pchCheckBus)
}

func (d *Device) isIsolatedPCHPort() bool {
	pch := d.pchRegisters()
	return pch != nil && !forwardsToPeers(pch) && d.Config.Load32(pchPortConfig)&pchCheckBus != 0
}
