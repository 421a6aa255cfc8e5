package hv

import (
	"context"
	"fmt"
	"time"

	"ringo/devices"
	"ringo/internal/panics"
	"ringo/machine"
	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/apic"
)

// quit ends all vCPU goroutines, then quiesces console input, timers and devices.
func (b *board) quit() error {
	if b.reload != nil {
		b.reload.Stop()
	}
	b.gate.set(modeQuit)
	b.kickAll()
	endAbort := b.waits.want(memory.WaitNever)
	ctx, cancel := context.WithTimeout(context.Background(), b.vm.patience)
	defer cancel()
	err := b.rest(ctx)
	if err != nil { // something still runs; at least stop new input and timers
		_ = b.disconnectConsoles(ctx)
		_ = b.clock.Pause(ctx)
		return err
	}
	endAbort()
	return nil
}

// rest waits until the vCPUs have parked or ended, then quiesces the rest of the board. It may be
// called again, also after an error.
func (b *board) rest(ctx context.Context) error {
	if err := b.gate.atRest(ctx); err != nil {
		return err
	}
	return b.quiet(ctx, b.all.stop)
}

// quiet quiesces everything but the vCPUs: console input, timers and devices. It skips the devices
// of a poisoned board.
func (b *board) quiet(ctx context.Context, devices func(context.Context) error) error {
	err := b.disconnectConsoles(ctx)
	if err == nil {
		err = b.stopTime(ctx)
	}
	if err == nil && !b.poisoned.Load() {
		err = devices(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrTimeout, err)
	}
	return nil
}

// spawn starts the vCPU goroutines in mode m.
func (b *board) spawn(m mode) {
	b.runs.Add(1)
	b.ending.Store(endNone)
	b.poweredOff.Store(false)
	b.expired.Store(false)
	b.began = time.Now()
	b.gate.open(m)
	for _, c := range b.present() {
		b.gate.enter()
		go c.main()
	}
	if m == modeRun {
		b.connectConsoles()
	}
}

// pause quiesces the board. After an error the board keeps running.
func (b *board) pause(ctx context.Context) error {
	b.gate.set(modePause)
	b.kickAll()
	defer b.waits.want(memory.WaitUrgently)()
	err := b.gate.atRest(ctx)
	if err == nil && b.gate.quitting() {
		return fmt.Errorf("%w: it stopped by itself meanwhile", ErrState)
	}
	if err == nil {
		if err = b.quiet(ctx, b.all.pause); err == nil {
			return nil
		}
		b.runTime() // deviceList.pause has resumed the devices, at the time at which the clock stopped
		b.connectConsoles()
	}
	b.gate.set(modeRun)
	return err
}

// resume continues a paused board.
func (b *board) resume() error {
	if b.restored {
		b.loadPDPTEs()
		if err := b.all.activate(b.vm.patience); err != nil {
			return err
		}
		b.restored = false
		b.emptyBalloon()
		if b.takenOver {
			b.releaseKeys()
		}
		if b.takenOver || b.adopted && !b.vm.cfg.StandStill {
			b.catchUp()
		}
	} else if !b.vm.cfg.StandStill {
		b.catchUp()
	}
	if err := b.startTime(); err != nil {
		return err
	}
	b.runVCPUs()
	return nil
}

// runVCPUs is the last step of a resume.
func (b *board) runVCPUs() {
	b.goOn()
	b.connectConsoles()
}

// releaseKeys lets go of the keys and buttons of a user whose connection ends.
func (b *board) releaseKeys() {
	if input := b.machine.Input(); input != nil {
		input.Release()
	}
}

// kickAll forces every vCPU to exit to the gate. Any goroutine may call it.
func (b *board) kickAll() {
	for _, c := range b.cpus {
		c.area.Request.Or(vcpu.RequestExit)
		c.v.Kick()
	}
}

// nmi presses the NMI button. It is wired to LINT1 of every local APIC: the vCPUs
// whose guest has masked that, as Linux does on all but the first, get none.
func (b *board) nmi() {
	for _, c := range b.cpus {
		devices.Pulse(c.lapic.LINT(apic.LINT1))
	}
}

// runUntil sets the deadline that the backend checks at each entry. A vCPU that is in
// the guest leaves it if the new one is earlier.
func (b *board) runUntil(at uint64) {
	last := b.backVM.Area().RunUntil.Swap(at)
	if at != 0 && (last == 0 || at < last) {
		b.kickAll()
	}
}

// end requests that the VM stop; the first request wins. It does not block, so a vCPU or a device
// may call it in the middle of an access. VM.finish does the work on a new goroutine.
func (b *board) end(r Reason) {
	if !b.ending.CompareAndSwap(endNone, endStop) {
		return
	}
	b.gate.set(modeQuit)
	b.kickAll()
	go b.vm.finish(b, b.runs.Load(), r)
}

// restart ends the guest's run for a reset that the guest has asked for.
func (b *board) restart() {
	if !b.ending.CompareAndSwap(endNone, endReset) {
		return
	}
	b.gate.set(modeQuit)
	b.kickAll()
	go b.vm.guestReset(b, b.runs.Load())
}

// expire has the VM paused because its run-until deadline has passed.
func (b *board) expire() {
	if b.expired.Swap(true) {
		return
	}
	b.gate.set(modePause)
	b.kickAll()
	go b.vm.expire(b)
}

// overdue reports whether the run-until deadline has passed. The deadline may have been extended
// since a vCPU saw it expire.
func (b *board) overdue() bool {
	at := b.backVM.Area().RunUntil.Load()
	return at != 0 && b.vm.host.TSC() >= at
}

// goOn undoes expire: it releases the vCPUs from the gate.
func (b *board) goOn() {
	b.expired.Store(false)
	b.gate.set(modeRun)
}

// poison marks the board as unusable.
func (b *board) poison() { b.poisoned.Store(true) }

// panicked poisons the board and crashes the VM after a panic in a vCPU, device or timer. The deferred function that has
// recovered p calls it.
func (b *board) panicked(who string, p any, stack []byte, c *cpu) {
	b.poison()
	r := Reason{Cause: CauseHost, Detail: fmt.Sprintf("%s failed: %v", who, p)}
	b.vm.host.Log("VM %s: %s\n%s", b.vm.Name(), r, stack)
	if c != nil {
		r.Report = c.tryReport()
	}
	b.end(r)
	panics.Escalate(p)
}

// watchdogExpired carries out the action of the VM's watchdog. It does not block.
func (b *board) watchdogExpired() {
	action := b.vm.cfg.Watchdog
	b.logf("its watchdog has expired (watchdog: %s)", action)
	switch action {
	case machine.WatchdogReset:
		b.restart()
	case machine.WatchdogPowerOff:
		b.end(Reason{Cause: CausePowerOff, Detail: "its watchdog has expired"})
	case machine.WatchdogNMI:
		b.nmi()
	}
}
