package vm

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/internal/oplock"
	"ringo/internal/vmid"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/terminal"
)

// VM is one VM of a node. It is safe for concurrent use.
//
// VM itself implements the lifecycle and the power operations. Each other job has its own type.
type VM struct {
	manager  *Manager
	terminal *terminal.Terminal
	com2     *terminal.Terminal // takes no memory for output unless the VM has that port
	heap     *budget.Account

	standbyBuffers atomic.Pointer[CheckpointBuffers] // nil unless it is or was a secondary

	log *log.Source
	ha  atomic.Pointer[haState] // nil for a VM of ringo.yaml; a transfer changes it
	id  atomic.Pointer[vmid.ID] // nil until Identity has seen one
	key atomic.Pointer[string]  // nil until a local VM starts
	cpu *cpuid.Baseline         // for a definition without one; nil: the host's. The config store's lock guards it

	leased atomic.Pointer[[]netip.Addr]

	instances instances
	backends  Backends
	memory    Memory
	nvram     NVRAM
	drives    cdDrives
	hotplug   Hotplug
	agent     Agent
	policy    policy
	button    powerButton
	postCopy  postCopy

	op oplock.Mutex // held by each operation

	mu   sync.Mutex // guards life
	life lifecycle

	lastChange Change
}

// newVM makes a stopped VM. ha is nil for one of ringo.yaml.
func newVM(m *Manager, b *bundle.Bundle, d *bundle.VM, ha *haState) (*VM, error) {
	v := &VM{manager: m, heap: m.env.Memory.Account(admission.VMs)}
	v.log = m.env.Log.VMSource(v.knownID)
	v.ha.Store(ha)
	if ha != nil {
		ha.vm, v.cpu = v, ha.cpu
	}
	v.backends.init(v, d.Name)
	v.linkParts()
	first, err := newInstance(v, b, d)
	if err != nil {
		return nil, err
	}
	v.instances.current.Store(first)
	v.terminal = terminal.New(first.console, d.Console.Scrollback, v.heap)
	v.com2 = terminal.New(first.com2, d.Console.Scrollback, v.heap)
	return v, nil
}

func (v *VM) linkParts() {
	v.memory.vm = v
	v.nvram.vm = v
	v.drives.vm = v
	v.hotplug.vm = v
	v.agent.vm = v
	v.policy.vm = v
	v.button.vm = v
}

// Status is a VM's state.
type Status struct {
	State  hv.State
	Reason hv.Reason     // of the last stop
	Uptime time.Duration // goes on through a migration
	// Starts counts the VM's runs, and Ends those whose on-poweroff or on-crash policy has
	// been applied.
	Starts, Ends uint64
	RestartAt    time.Time // zero unless a restart is scheduled
	Held         uint64    // memory of earlier runs that did not stop in time
	MigratingTo  string    // the destination, while it is being migrated
	Arriving     bool      // it is the destination of a live migration
}

// IsOn reports whether a VM in that state is running or paused.
func IsOn(s hv.State) bool { return s == hv.StateRunning || s == hv.StatePaused }

// Name is the VM's name.
func (v *VM) Name() string { return v.Definition().Name }

// Definition returns the definition in effect. It must not be modified.
func (v *VM) Definition() *bundle.VM { return v.instances.current.Load().def }

// Next returns the definition for the next start, or nil if that is the one in effect.
func (v *VM) Next() *bundle.VM {
	if next := v.instances.next.Load(); next != nil {
		return next.def
	}
	return nil
}

// Latest returns Next if there is one, else Definition.
func (v *VM) Latest() *bundle.VM { return v.instances.latest().def }

// CPU returns the baseline that the guest sees; nil if it sees the host's processor.
func (v *VM) CPU() *cpuid.Baseline { return v.instances.current.Load().cpu }

// IsHA reports whether the cluster owns the VM.
func (v *VM) IsHA() bool { return v.ha.Load() != nil }

// Terminal returns the VM's serial console.
func (v *VM) Terminal() *terminal.Terminal { return v.terminal }

// SecondTerminal returns the console of the VM's second serial port.
func (v *VM) SecondTerminal() (*terminal.Terminal, error) {
	switch {
	case v.Definition().SecondSerialPort:
		return v.com2, nil
	case v.Latest().SecondSerialPort:
		return nil, errcode.Conflict.New("VM "+v.Name()+" gets its second serial port at its next start", "")
	}
	return nil, errcode.Conflict.New("VM "+v.Name()+" has no second serial port", "set second-serial-port: true in its definition, and start it again")
}

// Backends returns the backends of the VM's disks and NICs.
func (v *VM) Backends() *Backends { return &v.backends }

// Memory returns the VM's share of the node's RAM.
func (v *VM) Memory() *Memory { return &v.memory }

// Hotplug returns the part that plugs devices into the running VM.
func (v *VM) Hotplug() *Hotplug { return &v.hotplug }

// Agent returns the VM's guest agent.
func (v *VM) Agent() *Agent { return &v.agent }

// HostMemory returns the account for the VM's use of the host's heap.
func (v *VM) HostMemory() *budget.Account { return v.heap }

// Leased returns the addresses that the guest uses on NAT networks. The result must not be modified.
func (v *VM) Leased() []netip.Addr {
	if all := v.leased.Load(); all != nil && IsOn(v.Machine().State()) {
		return *all
	}
	return nil
}

// SetLeased records what Leased returns. Only one goroutine calls it.
func (v *VM) SetLeased(now []netip.Addr) {
	if was := v.leased.Load(); was == nil && len(now) > 0 || was != nil && !slices.Equal(*was, now) {
		v.leased.Store(&now)
		v.notify()
	}
}

// Log returns the VM's source in the node's log.
func (v *VM) Log() *log.Source { return v.log }

// Machine reads the state and the counters of the VM's current instance.
func (v *VM) Machine() Machine { return v.machine() }

func (v *VM) machine() machine { return v.instances.current.Load().machine }

// Status returns the VM's state.
func (v *VM) Status() Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	m := v.machine()
	s := Status{State: m.State(), Reason: m.Reason(), Uptime: m.Uptime(), Starts: v.life.starts, Ends: v.life.ends, Held: v.instances.held()}
	if r := v.life.restart; r != nil {
		s.RestartAt = r.at
	}
	if IsOn(s.State) && !v.life.bootedAt.IsZero() {
		s.Uptime = time.Since(v.life.bootedAt)
	}
	s.MigratingTo, s.Arriving = v.life.migratingTo, v.life.fromPeer
	return s
}

// Dial connects to an AF_VSOCK port in the guest.
func (v *VM) Dial(ctx context.Context, port uint32) (hv.Stream, error) {
	return v.machine().Dial(ctx, port)
}

// Screen returns the display and the input devices of the VM's current run.
func (v *VM) Screen() (hv.Screen, error) { return v.machine().Screen() }

// state returns a copy of the state machine.
func (v *VM) state() lifecycle {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.life
}

// update changes the state machine.
func (v *VM) update(change func(*lifecycle)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change(&v.life)
}

// fire applies an event, and reports whether the VM's phase allows it.
func (v *VM) fire(e event) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	ok := v.life.fire(e)
	if ha := v.ha.Load(); e == started && ha != nil {
		ha.idle, ha.leftOff = false, false
	}
	return ok
}

// request runs a user's command under op.
func (v *VM) request(name string, f func() error) error {
	v.log.Logf(log.LevelDebug, "VM %s: %s was asked for", v.Name(), name)
	return v.operate(f)
}

// operate runs f under the operation lock. If the VM has stopped afterwards, by f or by itself,
// it applies the definition's policy. Then it notifies the watchers.
func (v *VM) operate(f func() error) error {
	v.op.Lock()
	defer v.notify()
	defer v.op.Unlock()
	err := errors.Join(v.guard(f), v.guard(v.policy.handleEnd), v.guard(v.button.settle))
	if ha := v.ha.Load(); ha != nil {
		ha.reportStopped()
	}
	return err
}

// guard turns a panic of f into an error. The VM keeps its state and its memory, and accepts further
// operations.
func (v *VM) guard(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("VM %s: %w: %v", v.Name(), errdefs.ErrInternal, p)
			v.log.Panic("VM "+v.Name()+": an operation", p)
		}
	}()
	return f()
}
