package hv

import (
	"context"
	"errors"
	"fmt"

	"ringo/vcpu"
)

// A VM's time has two sources. From the host's TSC come the guest's TSC, the
// timers of the local APICs and the paravirtual clock; all of them stop and go
// on at one and the same tick, whatever the host does in between. The clock of
// the other devices is the host's, and stops a little earlier and goes on a
// little later: their timers may be late for the guest, but are not early.

// hostTSC reads the host's TSC. 0, which stopTSC has a use for, is none.
func (b *board) hostTSC() uint64 { return max(b.vm.host.TSC(), 1) }

// tsc is the host's TSC as all parts of the VM see it: it stands still when the
// VM's time does. Any goroutine may call it.
func (b *board) tsc() uint64 {
	if at := b.stopTSC.Load(); at != 0 {
		return at
	}
	return b.vm.host.TSC()
}

// stopTime makes the VM's time stand still, if it does not yet, and waits for the
// devices' timers. No vCPU runs.
func (b *board) stopTime(ctx context.Context) error {
	if err := b.clock.Pause(ctx); err != nil {
		return err
	}
	if b.stopTSC.Load() == 0 {
		b.stopTSC.Store(b.hostTSC())
	}
	return nil
}

// startTime lets time and devices go on where they stand. After an error they stand
// still as before.
func (b *board) startTime() error {
	b.moveStop(b.hostTSC())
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

// catchUp has a paused VM's clocks go on as if there had been no pause: what the guest
// computes from its TSC is right again, and what was due meanwhile is due now.
func (b *board) catchUp() {
	now := b.hostTSC()
	from := b.stopTSC.Swap(now)
	for _, c := range b.cpus {
		c.lapic.CatchUp(now - from)
	}
	b.machine.Clock().CatchUp()
}

// moveStop makes another tick of the host's TSC the one at which the VM's time
// stands still.
func (b *board) moveStop(to uint64) {
	from := b.stopTSC.Swap(to)
	for _, c := range b.cpus {
		c.area.SetGuestTSC(c.area.GuestTSC(from), to)
	}
}

// runTime lets time go on where it stands.
func (b *board) runTime() {
	b.stopTSC.Store(0)
	b.clock.Resume()
}

// setTSC gives every vCPU the same guest TSC, to the tick. The time stands still.
func (b *board) setTSC(guest uint64) {
	for _, c := range b.cpus {
		c.area.SetGuestTSC(guest, b.tsc())
	}
}

// tscTolerance is how far two TSC frequencies may differ, as a part, and count
// as the same: measured frequencies are never quite the same.
const tscTolerance = 1000

// sameTSC reports whether hz and other are one frequency, measured twice.
func sameTSC(hz, other uint64) bool {
	return max(hz, other)-min(hz, other) <= hz/tscTolerance
}

// followTSC makes the TSC of a VM that has not run here yet advance at hz. It
// reports false if this host cannot do that; the guest's runs at the host's
// rate then.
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
