package hv

import (
	"ringo/devices"
	"ringo/hv/vcpu"
)

// deferredPercent is the most of one CPU that a VM's devices get for deferred work.
const deferredPercent = 50

// addMeter has what timer and driver threads do for the VM counted as time of its vCPUs. They
// are told by a timer, because a disk's driver may charge while the board is being closed.
func (b builder) addMeter() {
	cpus := b.vm.cpus()
	settle := b.clock.NewTimer(b.settle)
	b.meter = devices.NewMeter(b.vm.host.TSC, b.vm.host.TSCHz, min(deferredPercent, cpus.fullShare()*cpus.Count),
		func() { settle.Reset(0) })
}

// settle gives each vCPU an equal part of what the meter has counted. A vCPU is called out of
// the guest when it owes a millisecond, so exits do not pay for a check.
func (b *board) settle() {
	cpus := b.present()
	part := b.meter.Collect() / uint64(len(cpus))
	for _, c := range cpus {
		if c.owed.Add(part) >= b.vm.host.TSCHz/1000 {
			c.area.Request.Or(vcpu.RequestExit)
			c.v.Kick()
		}
	}
}

// pay books what the vCPU owes. Its own goroutine calls it, outside Run.
func (c *cpu) pay() {
	if v, ok := c.v.(vcpu.Charger); ok && c.owed.Load() != 0 {
		v.Charge(c.owed.Swap(0))
	}
}
