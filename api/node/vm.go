package node

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/internal/oplock"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/storage/block"
	"ringo/storage/qos"
)

// machine is what a VM needs of an *hv.VM.
type machine interface {
	State() hv.State
	Reason() hv.Reason
	Uptime() time.Duration
	Stats() hv.Stats
	CPUStats() []hv.Stats
	Start() error
	Stop() error
	Reset() error
	Pause(context.Context) error
	Resume() error
	NMI() error
	Dial(ctx context.Context, port uint32) (hv.Stream, error)
	PowerButton() error
	Listens() bool
	Lease(time.Time)
	Close() error
	Held() uint64
	Traits() (*hv.Traits, error)
	Depart(disks []int) (*hv.Departure, error)
	Arrive() (*hv.Arrival, error)
}

var _ machine = (*hv.VM)(nil)

// VM is one VM of a node. Its operations are those of hv.VM with the node's
// memory accounts and the policies of its definition around them.
type VM struct {
	node     *Node
	body     atomic.Pointer[body]
	earlier  atomic.Pointer[[]machine]
	lastHeld atomic.Pointer[heldRequest]
	terminal *Terminal
	heap     *budget.Account // its host memory
	guest    *guest          // nil for a VM of ringo.yaml

	lines share // of the log

	term  sync.Mutex // guards lease, and that the machine has it
	lease time.Time

	op oplock.Mutex // held by an operation, and by the policy after an end

	mu        sync.Mutex      // guards what follows
	disks     []*block.Handle // of the last start
	limiters  []*qos.Limiter  // of those that have limits
	images    []*pendingImage // those of them that wait for the end of a migration
	holds     bool            // its memory is reserved
	asked     bool            // somebody asked the guest to shut down
	press     *time.Timer     // the next press of its power button, or nil
	over      bool            // the end of the last run is dealt with
	starts    uint64
	ends      uint64
	startedAt time.Time
	backoff   backoff
	restart   *restart // nil unless a restart is due
	next      *body    // nil unless the definition was changed while the VM was on
	deleted   bool
	copies    int           // that are made of it at this moment
	travels   bool          // it comes from another node or goes to one
	arrives   bool          // it comes, and runs on the other node
	leaving   *hv.Departure // of a VM of the cluster, which decides whether it stays
	arrived   *arriving     // likewise, for one that has come
}

// restart is a start to come.
type restart struct {
	at    time.Time
	timer *time.Timer
}

// newVM makes a VM; g is nil for one of ringo.yaml.
func newVM(n *Node, b *bundle.Bundle, d *bundle.VM, g *guest) (*VM, error) {
	v := &VM{node: n, over: true, guest: g, heap: n.memory.Account(admission.VMs)}
	first, err := v.build(b, d)
	if err != nil {
		return nil, err
	}
	v.body.Store(first)
	v.terminal = newTerminal(first.console, d.Console.Scrollback, v.heap)
	return v, nil
}

// Status is where a VM is in its life.
type Status struct {
	State  hv.State
	Reason hv.Reason // of the last end
	Uptime time.Duration
	// Starts counts how often the VM was started, Ends how often it has come
	// to an end with all that the definition says about it done.
	Starts, Ends uint64
	RestartAt    time.Time // when it starts again by itself; zero: it does not
	// Held is how much memory earlier runs keep, since they did not stop in time.
	Held uint64
}

// Name is the VM's name.
func (v *VM) Name() string { return v.def().Name }

// Definition is the VM's definition. It must not be changed.
func (v *VM) Definition() *bundle.VM { return v.def() }

// Terminal is the VM's serial console.
func (v *VM) Terminal() *Terminal { return v.terminal }

// HostMemory is the account of the host's heap that the VM takes.
func (v *VM) HostMemory() *budget.Account { return v.heap }

// Stats counts exits and time since the last start, over all vCPUs.
func (v *VM) Stats() hv.Stats { return v.machine().Stats() }

// CPUStats is Stats for each vCPU; nil while the VM is off.
func (v *VM) CPUStats() []hv.Stats { return v.machine().CPUStats() }

// Status tells where the VM is in its life.
func (v *VM) Status() Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	s := Status{
		State: v.machine().State(), Reason: v.machine().Reason(), Uptime: v.machine().Uptime(),
		Starts: v.starts, Ends: v.ends, Held: v.heldMemory(),
	}
	if v.restart != nil {
		s.RestartAt = v.restart.at
	}
	return s
}

// Start turns the VM on.
func (v *VM) Start() error {
	return v.request("start", func() error {
		v.cancelRestart()
		v.mu.Lock()
		v.backoff = backoff{}
		v.mu.Unlock()
		return v.start()
	})
}

// Shutdown presses the power button, which asks the guest to turn itself off, and
// again for ShutdownTimeout until it does. The VM then stays off whatever its
// definition says.
func (v *VM) Shutdown() error {
	return v.request("shutdown", func() error {
		if v.cancelRestart() {
			return nil // it is off already
		}
		if err := v.machine().PowerButton(); err != nil {
			return err
		}
		v.setAsked(true)
		v.insist()
		return nil
	})
}

// Stop turns the VM off at once. For a VM that waits to be started again it
// means that it is not.
func (v *VM) Stop() error {
	return v.request("stop", func() error {
		canceled := v.cancelRestart()
		err := v.machine().Stop()
		if canceled && errors.Is(err, hv.ErrState) {
			return nil
		}
		v.settle()
		if v.dealt() {
			v.countEnd()
		}
		return err
	})
}

// Reset restarts the guest as a reset button does.
func (v *VM) Reset() error {
	return v.request("reset", func() error {
		err := v.machine().Reset()
		if err == nil {
			v.setAsked(false)
		}
		return err
	})
}

// Pause brings the VM to rest, or fails when ctx ends first.
func (v *VM) Pause(ctx context.Context) error {
	return v.request("pause", func() error { return v.machine().Pause(ctx) })
}

// Resume lets a paused VM run on.
func (v *VM) Resume() error {
	return v.request("resume", func() error {
		if err := v.still(); err != nil {
			return err
		}
		return v.machine().Resume()
	})
}

// NMI sends a non-maskable interrupt to every vCPU that takes it (LINT1).
func (v *VM) NMI() error { return v.request("nmi", v.machine().NMI) }

// Dial connects to a program in the guest that listens on a port of its AF_VSOCK.
func (v *VM) Dial(ctx context.Context, port uint32) (hv.Stream, error) {
	return v.machine().Dial(ctx, port)
}

// request is operate for what somebody asked for.
func (v *VM) request(name string, f func() error) error {
	v.logf(LevelDebug, "VM %s: %s was asked for", v.def().Name, name)
	return v.operate(f)
}

// logf logs a line in the VM's share.
func (v *VM) logf(level Level, format string, args ...any) {
	v.node.log.add(&v.lines, level, format, args)
}

// operate runs an operation alone and tells those who watch. If the VM came to
// an end, by the operation or by itself, what its definition says is done.
func (v *VM) operate(f func() error) error {
	v.op.Lock()
	defer v.node.changed.notify()
	defer v.op.Unlock()
	err := errors.Join(v.guard(f), v.guard(v.finish))
	v.tellOff()
	return err
}

// guard runs a step of an operation. A panic in it is its failure: the VM stays
// as it is, with its memory promised, and can be asked for something else.
func (v *VM) guard(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("VM %s: %w: %v", v.def().Name, ErrInternal, p)
			v.logf(LevelError, "%v\n%s", err, debug.Stack())
		}
	}()
	return f()
}

// autostart is the first start, unless somebody was faster.
func (v *VM) autostart(noSAN bool) error {
	return v.operate(func() error {
		if v.Status().Starts > 0 {
			return nil
		}
		if noSAN && slices.ContainsFunc(v.def().Disks, func(d bundle.Disk) bool { return d.SAN != "" }) {
			v.startAgain(untilSAN)
			return nil
		}
		err := v.start()
		if errors.Is(err, ErrSAN) {
			v.startAgain(untilSAN)
		}
		return err
	})
}

// start turns the VM on with its memory promised. The caller holds op.
func (v *VM) start() error {
	if err := v.node.open(); err != nil {
		return fmt.Errorf("VM %s: cannot start: %w", v.def().Name, err)
	}
	if v.isDeleted() {
		return fmt.Errorf("%w: %q; it was deleted", ErrNoVM, v.Name())
	}
	if err := errors.Join(v.still(), v.home(), v.shadowed()); err != nil {
		return err
	}
	v.clear()
	v.adopt()
	if err := v.promise(); err != nil {
		return err
	}
	if !on(v.machine().State()) {
		v.terminal.forget()
	}
	err := v.machine().Start()
	if err != nil {
		v.settle()
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.begun()
	return nil
}

// begun notes that the VM runs. The caller holds op and mu.
func (v *VM) begun() {
	v.starts++
	v.startedAt, v.asked, v.over = time.Now(), false, false
	if v.guest != nil {
		v.guest.idle = false
	}
}

func (v *VM) setAsked(on bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.asked = on
}
