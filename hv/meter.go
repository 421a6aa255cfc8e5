package hv

import (
	"ringo/devices"
	"ringo/vcpu"
)

// deferredPercent limits the deferred work of a VM's devices, in percent of one CPU.
const deferredPercent = 50

// addMeter charges the time that timer and driver threads spend on the VM to its vCPUs. A timer
// distributes the charges, because a disk's driver may charge while the board is being closed.
func (b builder) addMeter() {
	settle := b.clock.NewTimer(b.settle)
	b.meter = devices.NewMeter(b.vm.host.TSC, b.vm.host.TSCHz, deferredPercent, func() { settle.Reset(0) })
	b.meter.SetTimerCost(b.vm.host.TimerCost)
	b.setShare(b.vm.cpus().share())
	b.applyShare()
}

// settle divides the metered time equally among the vCPUs. A vCPU is kicked when it owes an
// installment, so exits need no check.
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

// installment returns one millisecond in ticks, or as little as a tenth of that for a vCPU capped
// below 1 % of a CPU, which would otherwise be throttled for seconds at a time.
func (b *board) installment() uint64 {
	ms, s := b.vm.host.TSCHz/1000, b.share.Load()
	if s.CapPercent == 0 {
		return ms
	}
	return min(max(ms*uint64(s.CapPercent)/uint64(s.VCPUs), ms/10), ms)
}

// pay charges the vCPU's debt. Its own goroutine calls it, outside Run.
func (c *cpu) pay() {
	if c.owed.Load() != 0 {
		c.v.Charge(c.owed.Swap(0))
	}
}
