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
	"ringo/machine/output"
)

// restTimeout bounds how long Stop and Reset wait for vCPUs and devices to quiesce. A vCPU exits
// the guest in microseconds; only one that is stuck in a failed device model takes longer.
const restTimeout = 5 * time.Second

// guestChannels holds the devices through which the node talks to programs in the guest.
type guestChannels struct {
	vsock  *vsock.Vsock // nil if the VM has none
	agent  *AgentPort   // nil if the VM has none
	output *output.Gate
}

// VM is one virtual machine: its definition and, while it is powered on, a board with the hardware
// that the guest sees. Its methods may be called from any goroutine, but not from within a device
// model.
type VM struct {
	host        *Host
	cfg         Config
	console     *Console
	com2        Console
	nvram       NVRAM
	channels    atomic.Pointer[guestChannels] // of the last start; nil before the first
	changedCPUs atomic.Pointer[CPUs]          // nil while the values in cfg hold
	newName     atomic.Pointer[string]        // nil until Rename
	// patience is restTimeout, except in tests.
	patience time.Duration

	ctl    *operationLock // held by the operation that changes the state
	moving bool           // frozen as the source of a migration, or an uncommitted destination; guarded by ctl
	// bootMemory holds the variables that the boot loader's configuration has saved; guarded by ctl.
	bootMemory diskboot.Memory

	mu     sync.Mutex // guards the fields below
	state  State
	reason Reason
	board  *board // nil while the VM holds nothing
	last   Stats  // counters of the last released board, without its memory figures
	since  time.Time
	held   uint64 // see Held
	lease  uint64 // host TSC at which the lease expires; 0: none

	version machine.Version // the descriptor of cfg.Machine; never changes

	bootOnce machine.BootOnce // during StartFrom; the operation lock guards it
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
	policy, err := newPolicy(h, &c)
	if err != nil {
		return nil, err
	}
	if _, err := c.layout(policy); err != nil && c.hotAdd() != 0 {
		return nil, fmt.Errorf("%w: VM %s: %w", ErrConfig, c.Name, err)
	}
	if c.Firmware.Kind != machine.NoFirmware && h.Firmware == nil {
		return nil, fmt.Errorf("%w: VM %s asks for firmware, and this host has none", ErrConfig, c.Name)
	}
	if c.TPM && h.NewTPM == nil {
		return nil, fmt.Errorf(`%w: VM %s asks for a TPM, which this development image lacks; use a release, build the image by "make tpm image", or set tpm: false`, ErrConfig, c.Name)
	}
	version, _ := c.version() // check has found it
	vm := &VM{host: h, cfg: c, version: version, console: &Console{}, patience: restTimeout, ctl: newOperationLock()}
	vm.nvram.changed = c.OnNVRAM
	if c.OnNVRAM == nil {
		vm.nvram.changed = func() {}
	}
	return vm, nil
}

// Name returns the VM's name.
func (vm *VM) Name() string {
	if name := vm.newName.Load(); name != nil {
		return *name
	}
	return vm.cfg.Name
}

// Rename changes the name in the VM's errors and log lines. The guest keeps seeing the name in its Config.
func (vm *VM) Rename(name string) { vm.newName.Store(&name) }

// Config returns the VM's definition, with its current CPUs.
func (vm *VM) Config() Config {
	c, now := vm.cfg, vm.cpus()
	c.VCPUs = now.Count
	c.Weight = now.Weight
	c.CapPercent = now.CapPercent
	c.CapRemainder = now.CapRemainder
	c.ReservePercent = now.ReservePercent
	c.Pins = now.Pins
	return c
}

// Agent returns the guest agent's port of the last start; nil before the first start, or if there is none.
func (vm *VM) Agent() *AgentPort {
	if channels := vm.channels.Load(); channels != nil {
		return channels.agent
	}
	return nil
}

// Console returns the VM's serial console, which outlives resets and restarts.
func (vm *VM) Console() *Console { return vm.console }

// COM2 returns the console of the second serial port. It is silent unless the VM has that.
func (vm *VM) COM2() *Console { return &vm.com2 }

// State returns the VM's lifecycle state.
func (vm *VM) State() State {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.state
}

// Reason returns why the VM last stopped, crashed or was paused by a deadline.
func (vm *VM) Reason() Reason {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.reason
}

// Uptime returns the time since the VM was started; 0 when it is off.
func (vm *VM) Uptime() time.Duration {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	if vm.board == nil || vm.state == StateCrashed {
		return 0
	}
	return time.Since(vm.since)
}

// Held returns the RAM, in bytes, of earlier runs that did not quiesce within Stop's timeout. It
// cannot be freed while something may still write to it, so admission control must count it as used.
func (vm *VM) Held() uint64 {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.held
}

// Start powers the VM on: it builds the board, loads the kernel and runs it. If the lease has
// expired, the VM is paused before its first instruction, with CauseDeadline.
func (vm *VM) Start() error { return vm.StartFrom("") }

// StartFrom starts the VM with another first boot device, which holds until the next reset.
func (vm *VM) StartFrom(first machine.BootOnce) error {
	return vm.operate("start", func() error {
		vm.bootOnce = first
		defer func() { vm.bootOnce = "" }()
		if err := vm.in("start", StateCreated, StateStopped, StateCrashed); err != nil {
			return err
		}
		b, err := vm.build(nil)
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
			return errors.Join(fmt.Errorf("VM %s: %w", vm.Name(), err), vm.release())
		}
		vm.become(StateRunning, Reason{}, b)
		b.spawn(modeRun)
		return nil
	})
}

// Stop powers the VM off at once. After an error the VM is off too, but a vCPU or device did not
// quiesce in time and the RAM is not freed yet: see Held.
func (vm *VM) Stop() error {
	return vm.turnOff("stop", func() error {
		if err := vm.in("stop", StateRunning, StatePaused, StateCrashed); err != nil {
			return err
		}
		if err := vm.board.needed(); err != nil {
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

// Pause quiesces all vCPUs and devices. It fails if ctx ends or a power-off is requested first;
// the VM then keeps running.
func (vm *VM) Pause(ctx context.Context) error {
	return vm.operate("pause", func() error {
		if err := vm.in("pause", StateRunning); err != nil {
			return err
		}
		if err := vm.pause(ctx); err != nil {
			return fmt.Errorf("VM %s: pause: %w", vm.Name(), err)
		}
		vm.become(StatePaused, vm.reason, vm.board)
		vm.board.demandCheckpoint()
		return nil
	})
}

// Quiesce calls f while no vCPU runs and no disk request is in flight. The VM keeps its state.
func (vm *VM) Quiesce(ctx context.Context, f func() error) error {
	return vm.operate("quiesce", func() error {
		if err := vm.in("quiesce", StateRunning, StatePaused); err != nil {
			return err
		}
		return vm.quiesced(ctx, f)
	})
}

func (vm *VM) quiesced(ctx context.Context, f func() error) error {
	if vm.State() != StateRunning {
		return f()
	}
	if err := vm.pause(ctx); err != nil {
		return err
	}
	return errors.Join(f(), vm.board.resume())
}

// Resume continues a paused VM. If its deadline has passed it stays paused, with CauseDeadline.
func (vm *VM) Resume() error {
	return vm.operate("resume", func() error {
		if err := vm.in("resume", StatePaused); err != nil {
			return err
		}
		if err := vm.resume(); err != nil {
			return fmt.Errorf("VM %s: resume: %w", vm.Name(), err)
		}
		vm.board.demandCheckpoint()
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

// PowerButton presses the ACPI power button, which asks the guest to shut down. The guest may
// ignore it.
func (vm *VM) PowerButton() error {
	return vm.operate("shutdown", func() error {
		if err := vm.in("shutdown", StateRunning); err != nil {
			return err
		}
		vm.board.machine.PressPowerButton()
		return nil
	})
}

// Listens reports whether the guest has enabled the power button: a press before that
// may be lost.
func (vm *VM) Listens() bool {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.board != nil && vm.board.machine.PowerButtonEnabled()
}

// RunUntil sets the run-until deadline to d from now; 0 removes it. When the deadline passes, the
// VM is paused with CauseDeadline. The backend enforces it, so it holds even if the Go runtime
// stalls.
func (vm *VM) RunUntil(d time.Duration) error {
	return vm.operate("limit", func() error {
		if err := vm.in("limit", StateRunning, StatePaused); err != nil {
			return err
		}
		at := uint64(0)
		if d > 0 {
			at = vm.host.TSC() + vm.host.ticks(d)
		}
		vm.mu.Lock()
		defer vm.mu.Unlock()
		vm.board.runUntil(sooner(at, vm.lease))
		return nil
	})
}

// Lease sets an absolute run-until deadline that also applies to later starts and resets, from
// their first instruction on, until it is changed. The zero time removes it. Lease does not take
// the operation lock.
func (vm *VM) Lease(t time.Time) {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	last := vm.lease
	vm.lease = 0
	if !t.IsZero() {
		// The TSC is read first: a stall between the two readings then shortens the lease.
		now := vm.host.TSC()
		if left := time.Until(t); left > 0 {
			vm.lease = now + vm.host.ticks(left)
		} else {
			vm.lease = 1 // long past; 0 would mean no deadline
		}
	}
	if b := vm.board; b != nil {
		at := b.backVM.Area().RunUntil.Load()
		if at == last {
			at = 0
		}
		b.runUntil(sooner(at, vm.lease))
	}
}

// sooner returns the earlier of two deadlines; 0 means no deadline.
func sooner(a, b uint64) uint64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// Close powers the VM off, if it is on, and frees its resources. It returns the same errors as Stop.
func (vm *VM) Close() error {
	return vm.turnOff("close", func() error {
		err := vm.release()
		if vm.State() != StateCreated {
			vm.become(StateStopped, vm.Reason(), nil)
		}
		return err
	})
}
