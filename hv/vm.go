package hv

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ringo/devices/virtio/vsock"
	"ringo/machine"
	"ringo/machine/diskboot"
)

// restTimeout bounds how long Stop and Reset wait for vCPUs and devices. A
// vCPU leaves the guest in microseconds; only one that is stuck inside a
// failed device model takes longer.
const restTimeout = 5 * time.Second

// VM is one virtual machine: a definition, and while it is on a board with
// the hardware that the guest sees. Its methods may be called from any
// goroutine but not from a device model's call.
type VM struct {
	host    *Host
	cfg     Config
	console *Console
	vsock   atomic.Pointer[vsock.Vsock] // of the last start; nil before, and without one
	// patience is restTimeout, but in tests.
	patience time.Duration

	ctl    *operationLock // held by the operation that changes the state
	moving bool           // it is frozen on its way, or has not arrived yet; belongs to ctl
	// bootMemory is what the boot configuration on the VM's disk has saved; belongs to ctl.
	bootMemory diskboot.Memory

	mu     sync.Mutex // guards what follows
	state  State
	reason Reason
	board  *board // nil while the VM holds nothing
	last   Stats  // of the board that was released last, without what it held
	since  time.Time
	held   uint64 // see Held
	lease  uint64 // TSC at which every run must stand still; 0: none

	version machine.Version // the descriptor of cfg.Machine; never changes
}

// New defines a VM. It takes no memory before Start.
func New(h *Host, c Config) (*VM, error) {
	if c.Machine == "" {
		c.Machine = MachineRingo1
	}
	if c.Weight == 0 {
		c.Weight = 100
	}
	if c.UUID == [16]byte{} {
		c.UUID = uuid(c.Name)
	}
	if err := h.check(); err != nil {
		return nil, err
	}
	if err := c.check(); err != nil {
		return nil, err
	}
	if _, err := newPolicy(h, &c); err != nil {
		return nil, err
	}
	version, _ := c.version() // check has found it
	return &VM{host: h, cfg: c, version: version, console: &Console{}, patience: restTimeout, ctl: newOperationLock()}, nil
}

// Name is the VM's name.
func (vm *VM) Name() string { return vm.cfg.Name }

// Config is the VM's definition.
func (vm *VM) Config() Config { return vm.cfg }

// Console is the VM's serial console; it outlives resets and restarts.
func (vm *VM) Console() *Console { return vm.console }

// State is where the VM is in its life.
func (vm *VM) State() State {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.state
}

// Reason says why the VM last stopped, crashed or was paused by a deadline.
func (vm *VM) Reason() Reason {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.reason
}

// Uptime is how long ago the VM was started, 0 when it is off.
func (vm *VM) Uptime() time.Duration {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	if vm.board == nil || vm.state == StateCrashed {
		return 0
	}
	return time.Since(vm.since)
}

// Held is how much memory, in bytes, the VM keeps though it is off: RAM of runs
// that did not end within the time that Stop gives them, so that something may
// still write to it. A node must not promise these bytes to anybody.
func (vm *VM) Held() uint64 {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.held
}

// Start turns the VM on: it takes memory, loads the kernel and runs. If its lease is
// over it is paused before its first instruction, with CauseDeadline.
func (vm *VM) Start() error {
	return vm.operate("start", func() error {
		if err := vm.in("start", StateCreated, StateStopped, StateCrashed); err != nil {
			return err
		}
		b, err := vm.build()
		if err != nil {
			return err
		}
		err = b.powerOn()
		if err == nil && b.overdue() {
			b.spawn(modePause)
			vm.holdOverdue()
			return nil
		}
		if err == nil {
			err = b.startTime()
		}
		if err != nil {
			return errors.Join(fmt.Errorf("VM %s: %w", vm.cfg.Name, err), vm.release())
		}
		vm.become(StateRunning, Reason{}, b)
		b.spawn(modeRun)
		return nil
	})
}

// Stop turns the VM off at once, as by pulling the plug. After an error it is
// off too, but something of it did not end in time and keeps its memory: see
// Held.
func (vm *VM) Stop() error {
	return vm.turnOff("stop", func() error {
		if err := vm.in("stop", StateRunning, StatePaused, StateCrashed); err != nil {
			return err
		}
		r := vm.Reason()
		if vm.State() != StateCrashed {
			r = Reason{Cause: CauseStop}
		}
		err := vm.release()
		vm.become(StateStopped, r, nil)
		return err
	})
}

// Pause brings all of the VM to rest, or fails when ctx ends first or the VM is
// turned off; then the VM runs on.
func (vm *VM) Pause(ctx context.Context) error {
	return vm.operate("pause", func() error {
		if err := vm.in("pause", StateRunning); err != nil {
			return err
		}
		if err := vm.pause(ctx); err != nil {
			return fmt.Errorf("VM %s: pause: %w", vm.cfg.Name, err)
		}
		vm.become(StatePaused, vm.reason, vm.board)
		return nil
	})
}

// Resume lets a paused VM run on. One whose deadline has passed stays paused, with
// CauseDeadline.
func (vm *VM) Resume() error {
	return vm.operate("resume", func() error {
		if err := vm.in("resume", StatePaused); err != nil {
			return err
		}
		if err := vm.resume(); err != nil {
			return fmt.Errorf("VM %s: resume: %w", vm.cfg.Name, err)
		}
		return nil
	})
}

// Reset restarts the machine as its reset button would. A paused VM stays
// paused, before its first instruction.
func (vm *VM) Reset() error {
	return vm.operate("reset", func() error {
		if err := vm.in("reset", StateRunning, StatePaused); err != nil {
			return err
		}
		m := modeRun
		if vm.State() == StatePaused {
			m = modePause
		}
		vm.board.resets = 0
		return vm.reboot(vm.board, m, vm.board.reset)
	})
}

// NMI sends a non-maskable interrupt to every vCPU that takes it (LINT1).
func (vm *VM) NMI() error {
	return vm.operate("nmi", func() error {
		if err := vm.in("nmi", StateRunning); err != nil {
			return err
		}
		vm.board.nmi()
		return nil
	})
}

// PowerButton presses the ACPI power button, which asks the guest to shut
// down. Whether and when it does is the guest's affair.
func (vm *VM) PowerButton() error {
	return vm.operate("shutdown", func() error {
		if err := vm.in("shutdown", StateRunning); err != nil {
			return err
		}
		vm.board.powerButton()
		return nil
	})
}

// Listens tells whether the guest has enabled the power button: a press before that
// may be lost.
func (vm *VM) Listens() bool {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.board != nil && vm.board.machine.PowerButtonEnabled()
}

// RunUntil sets how long the VM may run from now without being told again; 0
// removes the limit. When it has passed the VM is paused with CauseDeadline.
// The limit holds even when all of Go stands still.
func (vm *VM) RunUntil(d time.Duration) error {
	return vm.operate("limit", func() error {
		if err := vm.in("limit", StateRunning, StatePaused); err != nil {
			return err
		}
		at := uint64(0)
		if d > 0 {
			at = vm.host.TSC() + vm.ticks(d)
		}
		vm.mu.Lock()
		defer vm.mu.Unlock()
		vm.board.runUntil(sooner(at, vm.lease))
		return nil
	})
}

// Lease is RunUntil for a moment, which holds for this run and for all later ones, from
// their first instruction on and after resets, until it is moved. The zero time ends it.
// It waits for nothing else that is done with the VM.
func (vm *VM) Lease(t time.Time) {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	last := vm.lease
	vm.lease = 0
	if !t.IsZero() {
		// The TSC is read first: a stall between the two readings then shortens the lease.
		now := vm.host.TSC()
		vm.lease = now + vm.ticks(time.Until(t))
	}
	if b := vm.board; b != nil {
		at := b.backVM.Area().RunUntil.Load()
		if at == last {
			at = 0
		}
		b.runUntil(sooner(at, vm.lease))
	}
}

// ticks is a duration in ticks of the TSC, and at least 1.
func (vm *VM) ticks(d time.Duration) uint64 {
	return max(1, uint64(max(0, d).Seconds()*float64(vm.host.TSCHz)))
}

// sooner is the earlier of two moments, of which 0 is none.
func sooner(a, b uint64) uint64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// Close turns the VM off, if it is on, and gives back all that it holds; an
// error is as that of Stop.
func (vm *VM) Close() error {
	return vm.turnOff("close", func() error {
		err := vm.release()
		if vm.State() != StateCreated {
			vm.become(StateStopped, vm.Reason(), nil)
		}
		return err
	})
}
