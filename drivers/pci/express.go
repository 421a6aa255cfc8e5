package pci

// Registers of the PCI Express capability.
const (
	expressFlags   = 0x02 // Linux: PCI_EXP_FLAGS
	expressDevCap  = 0x04 // Linux: PCI_EXP_DEVCAP
	expressDevCtl  = 0x08 // Linux: PCI_EXP_DEVCTL
	expressDevSta  = 0x0a // Linux: PCI_EXP_DEVSTA
	expressLinkCtl = 0x10 // Linux: PCI_EXP_LNKCTL
	expressDevCtl2 = 0x28 // Linux: PCI_EXP_DEVCTL2

	expressSlotCtl = 0x18 // Linux: PCI_EXP_SLTCTL
	expressSlotSta = 0x1a // Linux: PCI_EXP_SLTSTA

	devCtlRelaxed   = 1 << 4  // Linux: PCI_EXP_DEVCTL_RELAX_EN
	devCtlPayload   = 7 << 5  // Linux: PCI_EXP_DEVCTL_PAYLOAD
	devCtlReadSize  = 7 << 12 // Linux: PCI_EXP_DEVCTL_READRQ
	devCtl2Timeout  = 0x1f    // Linux: PCI_EXP_DEVCTL2_COMP_TIMEOUT | PCI_EXP_DEVCTL2_COMP_TMOUT_DIS
	devCtl2LTR      = 1 << 10 // Linux: PCI_EXP_DEVCTL2_LTR_EN
	linkCtlClockPM  = 1 << 8  // Linux: PCI_EXP_LNKCTL_CLKREQ_EN
	slotCtlPresence = 0x1008  // Linux: PCI_EXP_SLTCTL_PDCE | PCI_EXP_SLTCTL_DLLSCE
	slotStaPresence = 0x0108  // Linux: PCI_EXP_SLTSTA_PDC | PCI_EXP_SLTSTA_DLLSC

	devCapFLR     = 1 << 28 // Linux: PCI_EXP_DEVCAP_FLR
	devCtlNoSnoop = 1 << 11 // Linux: PCI_EXP_DEVCTL_NOSNOOP_EN
	devCtlFLR     = 1 << 15 // Linux: PCI_EXP_DEVCTL_BCR_FLR
	devStaPending = 1 << 5  // Linux: PCI_EXP_DEVSTA_TRPND
)

// Types of PCI Express functions.
const (
	typeRootPort   = 4 // Linux: PCI_EXP_TYPE_ROOT_PORT
	typeDownstream = 6 // Linux: PCI_EXP_TYPE_DOWNSTREAM
	typeToPCI      = 7 // Linux: PCI_EXP_TYPE_PCI_BRIDGE
	typeFromPCI    = 8 // Linux: PCI_EXP_TYPE_PCIE_BRIDGE
	typeIntegrated = 9 // Linux: PCI_EXP_TYPE_RC_END
)

// expressType returns the function's type; false for conventional PCI.
func (d *Device) expressType() (uint16, bool) {
	c := d.Capability(CapExpress)
	if c == 0 {
		return 0, false
	}
	return d.Config.Load16(c+expressFlags) >> 4 & 15, true
}

// IDs of extended capabilities.
const (
	extAER    = 0x01 // Linux: PCI_EXT_CAP_ID_ERR
	extResize = 0x15 // Linux: PCI_EXT_CAP_ID_REBAR
	extACS    = 0x0d // Linux: PCI_EXT_CAP_ID_ACS
	extATS    = 0x0f // Linux: PCI_EXT_CAP_ID_ATS
	extLTR    = 0x18 // Linux: PCI_EXT_CAP_ID_LTR
)

// ExtendedCapability returns where the first extended capability with an ID begins in Config, or 0.
func (d *Device) ExtendedCapability(id uint16) uint32 {
	const first, most = 0x100, (0x1000 - 0x100) / 8
	if d.Capability(CapExpress) == 0 {
		return 0
	}
	at := uint32(first)
	for range most { // the list of a broken device may be a ring
		header := d.Config.Load32(at)
		if header == ^uint32(0) {
			return 0
		}
		if uint16(header) == id {
			return at
		}
		if at = header >> 20 &^ 3; at < first || at > 0x1000-8 {
			return 0
		}
	}
	return 0
}

// setExpress changes bits of a register in the PCI Express capability, if the function has that register.
func (d *Device) setExpress(reg uint32, mask, value uint16) {
	if c := d.Capability(CapExpress); c != 0 && (reg < expressDevCtl2 || d.Config.Load16(c+expressFlags)&15 >= 2) {
		d.Config.Store16(c+reg, d.Config.Load16(c+reg)&^mask|value&mask)
	}
}

func (d *Device) acceptsLTR() bool {
	c := d.Capability(CapExpress)
	return c != 0 && d.Config.Load16(c+expressFlags)&15 >= 2 && d.Config.Load16(c+expressDevCtl2)&devCtl2LTR != 0
}

// PrepareLink applies the workarounds that a driver in a VM cannot apply, since it sees neither the link nor the root
// port. For example, igc, e1000e, r8169 and mpt3sas turn link power management off for their cards.
func (d *Device) PrepareLink() {
	if d.PF != nil || len(d.Bridges) == 0 {
		return
	}
	d.DisableASPM()
	d.setExpress(expressLinkCtl, linkCtlClockPM, 0)
	root := d.bridge(d.Bridges[0])
	if slowRelaxedOrdering(root) {
		d.setExpress(expressDevCtl, devCtlRelaxed, 0)
	}
	if dropsAttributes(d) {
		root.setExpress(expressDevCtl, devCtlRelaxed|devCtlNoSnoop, 0)
	}
}

// Tune applies a guest's values of Device Control and Device Control 2, as far as they concern only this function.
// These are the size of its read requests, its completion timeout, and relaxed ordering if s has that enabled.
func (d *Device) Tune(s *State, control, control2 uint16) {
	const largest = 5 << 12 // 4 KiB
	size := max(min(control&devCtlReadSize, largest), s.control&devCtlPayload<<7)
	d.setExpress(expressDevCtl, devCtlReadSize|devCtlRelaxed, size|control&s.control&devCtlRelaxed)
	d.setExpress(expressDevCtl2, devCtl2Timeout, control2)
}
