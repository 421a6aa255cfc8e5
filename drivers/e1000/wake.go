package e1000

import "ringo/drivers/pci"

const (
	regWUFC = 0x05808 // Linux: E1000_WUFC
	regWUS  = 0x05810 // Linux: E1000_WUS

	wucPME    = 1 << 1 // Linux: E1000_WUC_PME_EN
	wufcMagic = 1 << 1 // Linux: E1000_WUFC_MAG

	// ctrlD3Cold keeps the wake-up logic on auxiliary power.
	ctrlD3Cold = 1 << 20 // Linux: E1000_CTRL_ADVD3WUC

	pmControl   = 4       // Linux: PCI_PM_CTRL
	pmD3hot     = 3       // Linux: PCI_PM_CTRL_STATE_MASK
	pmPMEEnable = 1 << 8  // Linux: PCI_PM_CTRL_PME_ENABLE
	pmPMEStatus = 1 << 15 // Linux: PCI_PM_CTRL_PME_STATUS
)

// ArmWake implements nicio.Waker. Whether PME# then powers the machine on is up to its firmware.
func (c *card) ArmWake() {
	power, r := c.device.Capability(pci.CapPower), c.regs
	if power == 0 || c.device.Gone() {
		return
	}
	r.Store32(regCTRL, r.Load32(regCTRL)|ctrlSLU|ctrlD3Cold)
	r.Store32(regRCTL, rctlEN|rctlBAM) // the card is no bus master any more
	r.Store32(regWUS, ^uint32(0))
	r.Store32(regWUFC, wufcMagic)
	r.Store32(regWUC, r.Load32(regWUC)|wucPME) // the EEPROM's choice of APM wake-up stays
	control := c.device.Config.Load16(power + pmControl)
	c.device.Config.Store16(power+pmControl, control|pmPMEStatus|pmPMEEnable|pmD3hot)
}
