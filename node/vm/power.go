package vm

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/node/log"
)

// ShutdownTimeout is how long a guest has to shut down. Its power button is pressed again
// meanwhile.
const ShutdownTimeout = time.Minute

// pressEvery is the time between two presses of the power button. A guest loses presses while it
// boots: its kernel drops early ones, and then no program may listen yet.
const pressEvery = 5 * time.Second

// uefiMemory is enough RAM for OVMF. With 32 MiB it hangs before it shows anything.
const uefiMemory = 64 << 20

// Start powers the VM on.
func (v *VM) Start() error {
	if err := v.manager.ha.admitLocal(v); err != nil {
		return err
	}
	return v.request("start", func() error {
		v.fire(restartCanceled)
		v.policy.backoff = backoff{}
		return v.start()
	})
}

// start admits the VM and powers it on, or notes why that has failed. The caller holds op.
func (v *VM) start() error {
	err := v.powerOn()
	if err == nil || IsOn(v.machine().State()) {
		v.policy.startErr.Store(nil)
	} else {
		v.policy.startErr.Store(&err)
		v.manager.changed.Notify()
	}
	return err
}

func (v *VM) powerOn() error {
	if err := v.manager.Open(); err != nil {
		return fmt.Errorf("VM %s: cannot start: %w", v.Name(), err)
	}
	l := v.state()
	if l.deleted {
		return errDeleted(v)
	}
	if err := errors.Join(errCannotStart(v, l.job), v.manager.ha.checkName(v), v.manager.ha.checkReturned(v)); err != nil {
		return err
	}
	v.memory.discardCrash()
	v.applyNext()
	if err := v.memory.reserve(); err != nil {
		return err
	}
	if !IsOn(v.machine().State()) {
		v.terminal.DropInput()
	}
	if err := v.machine().Start(); err != nil {
		v.memory.releaseIfOff()
		return err
	}
	v.fire(started)
	v.agent.start()
	if d := v.Definition(); d.Firmware == bundle.FirmwareUEFI && d.Memory < uefiMemory {
		v.log.Logf(log.LevelWarn, "VM %s: its memory is %d MiB; with less than %d MiB UEFI firmware may not start, and the screen stays black",
			v.Name(), d.Memory>>20, uefiMemory>>20)
	}
	return nil
}

func errDeleted(v *VM) error { return fmt.Errorf("%w: %q; it was deleted", errdefs.ErrNoVM, v.Name()) }

func errCannotStart(v *VM, j job) error {
	if j == noJob || j == copying || j == movingDisk || j == switching {
		return errBusy(v, j)
	}
	return fmt.Errorf("VM %s: cannot start: %w; it is not certain yet on which node it runs", v.Name(), hv.ErrMoving)
}

// errBusy returns the error for an operation that a job blocks; nil for noJob.
func errBusy(v *VM, j job) error {
	switch j {
	case noJob:
		return nil
	case copying:
		return fmt.Errorf("VM %s: %w; wait for the end of that, or cancel the task", v.Name(), ErrCopying)
	case switching:
		return errSwitching(v.Name())
	case movingDisk:
		return fmt.Errorf("VM %s: %w; wait for the end of that, or cancel the task", v.Name(), ErrMovingDisk)
	}
	return fmt.Errorf("VM %s: %w", v.Name(), hv.ErrMoving)
}

// Shutdown asks the guest's agent, or else presses the ACPI power button. It presses that again for
// ShutdownTimeout until the guest has powered off.
// The VM then stays stopped whatever its on-poweroff policy says.
func (v *VM) Shutdown() error {
	return v.request("shutdown", func() error {
		if v.fire(restartCanceled) {
			return nil
		}
		if !v.agent.shutDown(false) {
			if err := v.machine().PowerButton(); err != nil {
				return err
			}
		}
		v.fire(shutdownAsked)
		v.button.pressLater(v.state().starts, time.Now().Add(ShutdownTimeout))
		return nil
	})
}

// powerButton repeats a request to shut down. VM.op guards it.
type powerButton struct {
	vm    *VM
	timer *time.Timer // of the next press, or nil
}

// pressLater schedules the next press of the power button for one run of the VM, since a reset may
// interrupt its shutdown. The caller holds op.
func (b *powerButton) pressLater(run uint64, end time.Time) {
	v := b.vm
	if b.timer != nil {
		b.timer.Stop()
	}
	if time.Until(end) <= pressEvery {
		return
	}
	press := func() error {
		l, s := v.state(), v.machine().State()
		if l.starts != run || l.phase != shuttingDown || !IsOn(s) {
			return nil
		}
		if b.pressLater(run, end); s == hv.StatePaused || v.agent.shutDown(true) { // it may have started only now
			return nil
		}
		return v.machine().PowerButton()
	}
	b.timer = time.AfterFunc(pressEvery, func() { _ = v.operate(press) })
}

// powerOffGrace is how long a power-off lets another operation wait for memory before it aborts that wait.
const powerOffGrace = 10 * time.Second

// turnOff is operate for a power-off. The holder of op may be a reset that waits for a failed swap device.
func (v *VM) turnOff(f func() error) error {
	locked := make(chan struct{})
	abort := time.AfterFunc(powerOffGrace, func() {
		defer v.machine().AbortMemoryWaits()()
		<-locked
	})
	return v.operate(func() error {
		abort.Stop()
		close(locked)
		return f()
	})
}

// Stop powers the VM off at once, or cancels its restart.
func (v *VM) Stop() error {
	v.log.Logf(log.LevelDebug, "VM %s: stop was asked for", v.Name())
	return v.turnOff(func() error {
		canceled := v.fire(restartCanceled)
		err := v.machine().Stop()
		if canceled && errors.Is(err, hv.ErrState) {
			return nil
		}
		v.memory.releaseIfOff()
		if v.fire(ended) {
			v.update(countEnd)
		}
		return err
	})
}

// Reset restarts the guest as a reset button does.
func (v *VM) Reset() error {
	return v.request("reset", func() error {
		err := v.machine().Reset()
		if err == nil {
			v.fire(wasReset)
		}
		return err
	})
}

// Pause stops the vCPUs and devices, or fails when ctx ends first.
func (v *VM) Pause(ctx context.Context) error {
	return v.request("pause", func() error { return v.machine().Pause(ctx) })
}

// Resume resumes a paused VM.
func (v *VM) Resume() error {
	return v.request("resume", func() error {
		if j := v.state().job; j == copying || j == switching {
			return errBusy(v, j)
		}
		return v.machine().Resume()
	})
}

// NMI sends a non-maskable interrupt to every vCPU that takes it (LINT1).
func (v *VM) NMI() error { return v.request("nmi", v.machine().NMI) }

// close powers the VM off and frees its instance.
func (v *VM) close() error {
	return v.turnOff(func() error {
		err := v.machine().Close()
		v.memory.releaseIfOff()
		if !v.IsHA() {
			v.nvram.Flush()
		}
		return err
	})
}
