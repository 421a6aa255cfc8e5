package passthrough

import (
	"ringo/drivers/iommu"
	"ringo/nucleus"
)

// vectorsPerCPU is the share of VMs' devices in a CPU's 192 interrupt vectors.
const vectorsPerCPU = 96

// NewHost calls New with the configuration of the machine that this program runs on. wanted is false with iommu=off.
func NewHost(m iommu.Machine, wanted bool) *Host {
	c := Config{Devices: m.Devices, Vectors: vectorsPerCPU * nucleus.CPUs()}
	switch {
	case m.System != nil:
		c.IOMMU = m.System
	case !wanted:
		c.NoIOMMU = "the IOMMU is off; take iommu=off out of the boot options"
	case m.About == "none":
		c.NoIOMMU = "the machine has no IOMMU; in the firmware's setup, enable VT-d (Intel) or IOMMU, also called AMD-Vi (AMD)"
	default:
		c.NoIOMMU = "the IOMMU could not be started; the log says why"
	}
	return New(c)
}

// Vectors returns how many interrupt vectors VMs' devices have, and how many they may have.
func (h *Host) Vectors() (used, limit int) { return int(h.vectors.Load()), h.cfg.Vectors }
