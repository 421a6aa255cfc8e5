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
	"ringo/storage/clusterpool"
)

// uefiMemory is enough RAM for OVMF. With 32 MiB it hangs before it shows anything.
const uefiMemory = 64 << 20

// Start powers the VM on, or resumes it if it is hibernated.
func (v *VM) Start() error {
	if v.Latest().Template { // not recorded as a failed start
		return fmt.Errorf("VM %s: %w", v.Name(), ErrTemplate)
	}
	if err := v.manager.ha.admitLocal(v); err != nil {
		return err
	}
	var resuming *resumption
	err := v.request("start", func() error {
		waited := v.state().restart != nil
		v.fire(restartCanceled)
		v.policy.backoff = backoff{}
		defer func() { resuming = v.state().resuming }()
		err := v.start()
		if waited && errors.Is(err, clusterpool.ErrLocked) {
			v.policy.scheduleRestart(untilUnlocked)
		}
		return err
	})
	if err != nil {
		return err
	}
	return resuming.wait()
}

// start admits the VM and powers it on, or notes why that has failed. A hibernated VM resumes in the
// background. The caller holds op.
func (v *VM) start() error {
	if v.state().resuming != nil {
		return nil
	}
	err := v.checkStart()
	switch {
	case err != nil:
	case v.IsHibernated():
		v.beginResuming()
	default:
		err = v.boot()
	}
	v.noteStart(err)
	return err
}

// noteStart keeps the result of a start for StartFailure.
func (v *VM) noteStart(err error) {
	if err == nil || IsOn(v.machine().State()) {
		v.policy.startErr.Store(nil)
	} else {
		v.policy.startErr.Store(&err)
		v.notify()
	}
}

// checkStart returns why the VM cannot start now.
func (v *VM) checkStart() error {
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
	return v.nvram.unseal()
}

// boot powers the VM on with its latest definition. The caller holds op.
func (v *VM) boot() error { return v.bootBy(machine.Start) }

func (v *VM) bootBy(start func(machine) error) error {
	if err := v.dropSecondariesIfOff(); err != nil {
		return err
	}
	v.memory.discardCrash()
	v.applyNext()
	if v.Definition().Template {
		return fmt.Errorf("VM %s: %w", v.Name(), ErrTemplate)
	}
	if err := v.memory.reserve(); err != nil {
		return err
	}
	if !IsOn(v.machine().State()) {
		v.terminal.DropInput()
		v.com2.DropInput()
	}
	if err := start(v.machine()); err != nil {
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
	if j == noJob || j == copying || j == movingDisk || j == switching || j == renaming || j == reopening {
		return errBusy(v, j)
	}
	return fmt.Errorf("VM %s: cannot start: %w; it is not certain where it runs", v.Name(), hv.ErrMoving)
}

// errBusy returns the error for an operation that a job blocks; nil for noJob.
func errBusy(v *VM, j job) error {
	switch j {
	case noJob:
		return nil
	case copying:
		return errHeld(v)
	case switching:
		return errSwitching(v.Name())
	case renaming:
		return fmt.Errorf("VM %s: %w: it is being renamed; try again", v.Name(), hv.ErrState)
	case reopening:
		return fmt.Errorf("VM %s: %w: after the node's live restart it still waits for its disks or its cluster", v.Name(), hv.ErrState)
	case movingDisk:
		return fmt.Errorf("VM %s: %w; wait for the end of that, or cancel the task", v.Name(), ErrMovingDisk)
	}
	return fmt.Errorf("VM %s: %w", v.Name(), hv.ErrMoving)
}

// powerOffGrace is how long a power-off lets another operation wait for memory before it aborts that wait.
const powerOffGrace = 10 * time.Second

// turnOff runs a power-off under op. The holder of op may be a reset that waits for a failed swap device, so waits for
// memory are aborted after powerOffGrace.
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
		v.button.reboot = nil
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
		if l := v.state(); l.job == copying || l.job == switching || l.kept.isHeldBack() {
			return errBusy(v, l.job)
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
		if v.keeper().retriesNVRAM() {
			v.nvram.Flush()
		}
		return err
	})
}
