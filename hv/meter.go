package hv

import (
	"ringo/devices"
	"ringo/vcpu"
)

// deferredPercent is the most of one CPU that a VM's devices get for deferred work.
const deferredPercent = 50

// addMeter has what timer and driver threads do for the VM counted as time of its vCPUs. They
// are told by a timer, because a disk's driver may charge while the board is being closed.
func (b builder) addMeter() {
	settle := b.clock.NewTimer(b.settle)
	b.meter = devices.NewMeter(b.vm.host.TSC, b.vm.host.TSCHz, deferredPercent, func() { settle.Reset(0) })
	b.meter.SetTimerCost(b.vm.host.TimerCost)
	b.setShare(b.vm.cpus().share())
	b.applyShare()
}

// settle gives each vCPU an equal part of what the meter has counted. A vCPU is called out of
// the guest when it owes an installment, so exits do not pay for a check.
func (b *board) settle() {
	cpus := b.present()
	part, due := b.meter.Collect()/uint64(len(cpus)), b.installment()
	for _, c := range cpus {
		if c.owed.Add(part) >= due {
			c.area.Request.Or(vcpu.RequestExit)
			c.v.Kick()
		}
	}
}

// installment is a millisecond, in ticks. It is down to a tenth of that for a vCPU with less
// than 1 % of a CPU, which would otherwise rest for seconds at a time.
func (b *board) installment() uint64 {
	ms, s := b.vm.host.TSCHz/1000, b.share.Load()
	if s.CapPercent == 0 {
		return ms
	}
	return min(max(ms*uint64(s.CapPercent)/uint64(s.VCPUs), ms/10), ms)
}

// pay books what the vCPU owes. Its own goroutine calls it, outside Run.
func (c *cpu) pay() {
	if v, ok := c.v.(vcpu.Charger); ok && c.owed.Load() != 0 {
		v.Charge(c.owed.Swap(0))
	}
}
