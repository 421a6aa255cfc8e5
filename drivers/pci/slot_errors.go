package pci

import "time"

// A card that is pulled without warning causes errors at its port (PCI Express Base Specification 5.0, sections 6.2.10
// "Downstream Port Containment (DPC)" and 6.7.6 "Async Removal").
const (
	aerStatus = 0x04 // of uncorrectable errors; Linux: PCI_ERR_UNCOR_STATUS
	aerMask   = 0x08 // Linux: PCI_ERR_UNCOR_MASK
	// aerRemoval are Surprise Down, and the two ways in which a request to a pulled card ends.
	aerRemoval = 1<<5 | 1<<14 | 1<<20 // Linux: PCI_ERR_UNC_SURPDN | PCI_ERR_UNC_COMP_TIME | PCI_ERR_UNC_UNSUP

	extDPC       = 0x1d   // Linux: PCI_EXT_CAP_ID_DPC
	dpcCap       = 0x04   // Linux: PCI_EXP_DPC_CAP
	dpcControl   = 0x06   // Linux: PCI_EXP_DPC_CTL
	dpcStatus    = 0x08   // Linux: PCI_EXP_DPC_STATUS
	dpcPIOStatus = 0x0c   // Linux: PCI_EXP_DPC_RP_PIO_STATUS
	dpcHasPIO    = 1 << 5 // Linux: PCI_EXP_DPC_CAP_RP_EXT
	dpcEnabled   = 3      // Linux: PCI_EXP_DPC_CTL_EN_FATAL | PCI_EXP_DPC_CTL_EN_NONFATAL
	dpcTriggered = 1 << 0 // Linux: PCI_EXP_DPC_STATUS_TRIGGER
	dpcBusy      = 1 << 4 // Linux: PCI_EXP_DPC_RP_BUSY

	// containmentTime is how long a port may take to bring its link down, and to end its requests.
	containmentTime = time.Second
)

// maskRemovalErrors keeps the port from reporting a pulled card as an error, for which firmware may stop the machine.
// If the firmware has enabled DPC, the port contains these errors by itself, and needs them for that.
func (s *Slot) maskRemovalErrors() {
	c := s.port.Config
	aer, dpc := s.port.ExtendedCapability(extAER), s.port.ExtendedCapability(extDPC)
	if aer != 0 && (dpc == 0 || c.Load16(dpc+dpcControl)&dpcEnabled == 0) {
		c.Store32(aer+aerMask, c.Load32(aer+aerMask)|aerRemoval)
	}
}

// releaseContainment takes the port out of DPC, in which it keeps its link down.
func (s *Slot) releaseContainment() {
	c, dpc := s.port.Config, s.port.ExtendedCapability(extDPC)
	if dpc == 0 || c.Load16(dpc+dpcStatus)&dpcTriggered == 0 {
		return
	}
	poll(containmentTime, func() bool { return !s.linkActive() })
	if c.Load16(dpc+dpcCap)&dpcHasPIO != 0 {
		poll(containmentTime, func() bool { return c.Load16(dpc+dpcStatus)&dpcBusy == 0 })
		c.Store32(dpc+dpcPIOStatus, c.Load32(dpc+dpcPIOStatus))
	}
	if aer := s.port.ExtendedCapability(extAER); aer != 0 {
		c.Store32(aer+aerStatus, c.Load32(aer+aerStatus)&aerRemoval)
	}
	c.Store16(dpc+dpcStatus, dpcTriggered)
}
