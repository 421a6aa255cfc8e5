package machine

import (
	"cmp"
	"sync/atomic"

	"ringo/boot/layout"
	"ringo/devices"
)

// cpuCount is the register from which the DSDT's methods read how many vCPUs are present. It has no
// saved state: the number is part of the VM's definition.
type cpuCount struct{ n atomic.Int32 }

// Read implements devices.Handler.
func (c *cpuCount) Read(off uint64, p []byte) { devices.PutValue(p, uint64(c.n.Load())>>(8*off)) }

// Write implements devices.Handler.
func (c *cpuCount) Write(uint64, []byte) {}

// addCPUCount adds the register if vCPUs can be hot-added.
func (m *Machine) addCPUCount() error {
	if m.cfg.Present == 0 {
		return nil
	}
	m.cpuCount.n.Store(int32(m.cfg.Present))
	return m.cfg.PIO.Add("cpu-hotplug", layout.CPUCountPort, layout.CPUCountSize, &m.cpuCount)
}

// VCPUs returns the number of present vCPUs.
func (m *Machine) VCPUs() int { return cmp.Or(int(m.cpuCount.n.Load()), len(m.cfg.Areas)) }

// PlugVCPUs tells the guest that it has n vCPUs now.
func (m *Machine) PlugVCPUs(n int) {
	m.cpuCount.n.Store(int32(n))
	m.q35.gpe.Raise(layout.CPUHotplugGPE)
}

// apicIDLimit returns the highest APIC ID plus 1. Firmware takes it for the most processors that there can be.
func (m *Machine) apicIDLimit() int { return int(m.cfg.Cores.APICID(uint32(len(m.cfg.Areas)-1))) + 1 }
