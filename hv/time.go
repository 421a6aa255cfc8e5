package hv

import (
	"context"
	"errors"
	"fmt"

	"ringo/vcpu"
)

// A VM's time has two sources. The guest's TSC, the timers of the local APICs and the paravirtual
// clock derive from the host's TSC; they all stop and resume at the same tick, whatever the host
// does in between. The other devices use the host's clock, which stops slightly earlier and resumes
// slightly later: their timers may be late for the guest, but never early.

// hostTSC reads the host's TSC. It never returns 0, which is reserved in stopTSC.
func (b *board) hostTSC() uint64 { return max(b.vm.host.TSC(), 1) }

// tsc returns the host's TSC as all parts of the VM see it: it is frozen while the VM's time is
// stopped. Any goroutine may call it.
func (b *board) tsc() uint64 {
	if at := b.stopTSC.Load(); at != 0 {
		return at
	}
	return b.vm.host.TSC()
}

// stopTime stops the VM's time, if it is running, and waits for the devices' timers. No vCPU may be
// running.
func (b *board) stopTime(ctx context.Context) error {
	if err := b.clock.Pause(ctx); err != nil {
		return err
	}
	if b.stopTSC.Load() == 0 {
		b.stopTSC.Store(b.hostTSC())
	}
	return nil
}

// startTime resumes time and devices. After an error they stay stopped.
func (b *board) startTime() error {
	b.moveStop(b.hostTSC())
	return b.resumeDevices()
}

// resumeDevices starts the board's time again, from the tick at which it stands.
func (b *board) resumeDevices() error {
	for i, d := range b.all {
		if err := d.Resume(); err != nil {
			err = fmt.Errorf("device %s: %w", d.Name(), err)
			for _, r := range b.all[:i] {
				err = errors.Join(err, r.Pause(context.Background()))
			}
			return err
		}
	}
	b.runTime()
	return nil
}

// catchUp advances a paused VM's clocks as if there had been no pause: the guest's TSC-based time is
// correct again, and timers that expired meanwhile are due now.
func (b *board) catchUp() {
	now := b.hostTSC()
	from := b.stopTSC.Swap(now)
	for _, c := range b.cpus {
		c.lapic.CatchUp(now - from)
	}
	b.machine.Clock().CatchUp()
}

// moveStop changes the host TSC value at which the VM's time is frozen.
func (b *board) moveStop(to uint64) {
	from := b.stopTSC.Swap(to)
	for _, c := range b.cpus {
		c.area.SetGuestTSC(c.area.GuestTSC(from), to)
	}
}

// runTime resumes time where it stopped.
func (b *board) runTime() {
	b.stopTSC.Store(0)
	b.clock.Resume()
}

// setTSC sets the same guest TSC in every vCPU, to the tick. Time must be stopped.
func (b *board) setTSC(guest uint64) {
	for _, c := range b.cpus {
		c.area.SetGuestTSC(guest, b.tsc())
	}
}

// tscTolerance is the relative difference up to which two measured TSC frequencies count as equal.
const tscTolerance = 1000

// sameTSC reports whether hz and other are equal within tscTolerance.
func sameTSC(hz, other uint64) bool {
	return max(hz, other)-min(hz, other) <= hz/tscTolerance
}

// followTSC makes the TSC of a VM that has not run here yet advance at hz. It returns false if this
// host cannot do that; the guest's TSC then runs at the host's rate.
func (b *board) followTSC(hz uint64) (bool, error) {
	here := b.vm.host.TSCHz
	if sameTSC(hz, here) {
		return true, nil
	}
	ratio := vcpu.TSCRatio(hz, here)
	if ratio == 0 || !b.vm.host.Backend.Caps().TSCScaling {
		return false, nil
	}
	b.tscHz = hz
	b.backVM.Area().TSCRatio = ratio
	b.machine.Clock().SetTSCHz(hz)
	if h := b.machine.HyperV(); h != nil {
		h.SetTSCHz(hz)
	}
	b.policy = b.policy.WithTSC(hz)
	for _, c := range b.cpus {
		if err := c.fillCPUID(); err != nil {
			return false, err
		}
	}
	return true, nil
}
