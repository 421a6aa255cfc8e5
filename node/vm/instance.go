package vm

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/internal/usbdev"
	hw "ringo/machine"
	"ringo/memory/budget"
	"ringo/node/log"
	"ringo/node/terminal"
	"ringo/storage/block"
)

// Machine is the read-only part of an hv.VM.
type Machine interface {
	State() hv.State
	// Stats counts exits and time since the last start, over all vCPUs.
	Stats() hv.Stats
	// CPUStats returns the counts of each vCPU; nil while the VM is stopped.
	CPUStats() []hv.Stats
	// Listens reports whether the guest has enabled its power button.
	Listens() bool
	Traits() (*hv.Traits, error)
	Nested() []string
	Memory() hv.MemoryStatus
}

// machine is the part of an hv.VM that a VM uses.
type machine interface {
	Machine
	Reason() hv.Reason
	Rename(name string)
	Uptime() time.Duration
	Start() error
	StartFrom(hw.BootOnce) error
	Stop() error
	Reset() error
	Pause(context.Context) error
	Resume() error
	Quiesce(ctx context.Context, f func() error) error
	NMI() error
	ChangeMedium(drive int, medium block.Disk) error
	Ejected(drive int) bool
	SetCPUs(hv.CPUs) error
	PlugDisk(at int, d hw.Disk) error
	PlugNIC(at int, n hw.NIC) error
	PlugUSB(usbdev.Assignment) error
	RequestEjects(slots []int) (ejected []int, err error)
	Unplug(slot int) error
	Agent() *hv.AgentPort
	Dial(ctx context.Context, port uint32) (hv.Stream, error)
	Screen() (hv.Screen, error)
	PowerButton() error
	Lease(time.Time)
	Close() error
	Held() uint64
	AbortMemoryWaits() (end func())
	SetMemoryTargets(hv.MemoryTargets) bool
	NVRAM() *hv.NVRAM
	StartMigration(disks []int) (*hv.MigrationSource, error)
	StartHandover(context.Context) (*hv.Handover, error)
	Protect() (*hv.Primary, error)
	ReceiveMigration(nested ...string) (*hv.MigrationDestination, error)
}

// instance is the hv.VM of one definition. A changed definition makes a new instance, which
// replaces the old one while the VM is stopped.
type instance struct {
	def      *bundle.VM
	machine  machine
	console  terminal.Port
	com2     terminal.Port
	overhead uint64          // the budget of its devices
	budget   *budget.Account // from which they take that
	cpu      *cpuid.Baseline // nil: the host's
	text     []byte          // its definition, unless ringo.yaml has that; the config store's lock guards it
}

// newInstance creates the instance of a definition. It keeps no reference to the other definitions
// in b, since each change of the settings parses all of them again.
func newInstance(v *VM, b *bundle.Bundle, definition *bundle.VM) (*instance, error) {
	b, d := b.FilesOnly(), new(*definition)
	env := &v.manager.env
	c := configOf(env.Storage, b, d, v.cpu)
	c.Budget = budget.Fixed(overheadOf(d))
	if d.HasCards() || d.HasChipset() {
		c.Backends = func() (*hw.Backends, error) {
			v.warnOfVolatileTPM(d)
			return v.backends.open(b, v.Definition()) // a disk may have moved
		}
	}
	if files := c.Files; files != nil {
		c.Files = func() (*hv.Files, error) {
			if v.isBeingRestored() { // its pools are not open yet, and it needs the files only for a reset
				return nil, nil
			}
			loaded, err := files()
			if kept := v.state().kept; err != nil && kept != nil {
				kept.awaitPools()
				return files()
			}
			return loaded, err
		}
	}
	if d.Dynamic() {
		c.Pager = v.memory.openPager
	}
	c.OnNVRAM, c.OnEject = v.nvram.changed, v.hotplug.start
	c.SyncNVRAM = func() error { return v.guard(v.nvram.Sync) }
	c.DurableVariables = v.IsHA
	c.OnStop = func(_ *hv.VM, r hv.Reason) { v.policy.onStop(r) }
	h := env.HV
	h.Log = func(format string, args ...any) { v.log.Logf(log.LevelInfo, format, args...) }
	m, err := hv.New(&h, c)
	if err != nil {
		return nil, d.Problem("", bundle.ErrValue, "%s", advice.Text(err))
	}
	return &instance{def: d, machine: m, console: m.Console(), com2: m.COM2(), overhead: c.Budget.Limit(), budget: c.Budget, cpu: c.CPU}, nil
}

// instances are the current and the next instance of one VM. Only the holder of VM.op replaces them.
type instances struct {
	current atomic.Pointer[instance]
	next    atomic.Pointer[instance]  // nil unless the definition was changed while the VM was on
	stuck   atomic.Pointer[[]machine] // earlier ones that did not stop in time

	mu    sync.Mutex // guards the lease, and makes sure that the current instance has it
	lease time.Time
	// revoked says that the cluster has ended the lease early, as it does before it stops or moves the VM.
	revoked bool
}

func (s *instances) latest() *instance {
	if next := s.next.Load(); next != nil {
		return next
	}
	return s.current.Load()
}

// advance makes the next instance the current one, with the lease. The last one is closed.
func (s *instances) advance() {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.next.Load()
	last := s.current.Swap(next)
	s.next.Store(nil)
	if !s.lease.IsZero() {
		next.machine.Lease(s.lease)
	}
	if last.machine.Held() > 0 {
		s.stuck.Store(new(append(slices.Clone(s.stuckMachines()), last.machine)))
	}
}

// amend replaces the current instance by a copy with a part of the next definition applied. If
// nothing else differs, no change stays pending.
func (s *instances) amend(now *instance) {
	next := s.next.Load()
	same := next != nil && now.def.Same(next.def)
	if same {
		now.text = next.text
	}
	s.current.Store(now)
	if same {
		s.next.Store(nil)
		_ = next.machine.Close() // it has never run
	}
}

func (s *instances) setLease(t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	s.revoked = t.Before(now) && (s.revoked || now.Before(s.lease))
	s.lease = t
	s.current.Load().machine.Lease(t)
}

func (s *instances) isRevoked() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.revoked
}

func (s *instances) leaseEnd() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lease
}

func (s *instances) stuckMachines() []machine {
	if all := s.stuck.Load(); all != nil {
		return *all
	}
	return nil
}

// held returns the memory of runs that did not stop in time.
func (s *instances) held() uint64 {
	sum := s.current.Load().machine.Held()
	for _, m := range s.stuckMachines() {
		sum += m.Held()
	}
	return sum
}

// redefine replaces the VM's instance: immediately if it is stopped, else at its next start. A
// powered-on VM gets live changes immediately; see live.go and hotplug.go. The caller holds the
// config store's lock.
func (v *VM) redefine(next *instance) {
	_ = v.operate(func() error {
		last, name := v.Latest(), v.Name()
		v.instances.next.Store(next)
		v.applyNext()
		v.applyName(name)
		v.nvram.followDisks(last)
		v.drives.applyMedia()
		v.backends.selectUSB()
		v.applyNodeKeys()
		v.applyTuning()
		v.memory.applySize()
		return nil
	})
	v.hotplug.start()
}

// SetBaseline gives a stopped VM the CPU features that its guest has seen, before it gets that guest's memory. They
// depend on whether it was an HA VM when it started. nil selects the host's processor.
func (v *VM) SetBaseline(cpu *cpuid.Baseline) error {
	tx := v.manager.env.Config.Lock()
	defer tx.Unlock()
	if reflect.DeepEqual(cpu, v.cpu) || v.Latest().CPUID.Baseline != "" {
		return nil
	}
	text, _ := v.keeper().text(tx) // ParseVM reports a missing one
	b, d, err := tx.ParseVM(v.Name(), text)
	if err != nil {
		return err
	}
	v.cpu = cpu
	next, err := newInstance(v, b, d)
	if err == nil {
		next.text = text
		v.redefine(next)
	}
	return err
}

// ApplyPending applies the pending changes of a stopped VM immediately.
func (v *VM) ApplyPending() {
	if v.Next() == nil || IsOn(v.machine().State()) {
		return
	}
	_ = v.operate(func() error {
		if v.state().job == noJob {
			v.applyNext()
		}
		return nil
	})
}

// applyNext switches to a changed definition if the VM is stopped. The caller holds op.
func (v *VM) applyNext() {
	if v.state().resuming == nil { // that needs the definition of its saved state
		v.switchToNext()
	}
}

func (v *VM) switchToNext() {
	last, next := v.instances.current.Load(), v.instances.next.Load()
	if s := last.machine.State(); IsOn(s) || s == hv.StateCrashed || next == nil {
		return
	}
	v.memory.releaseIfOff()
	_ = last.machine.Close() // it is off, and hv has logged what it keeps
	v.manager.env.Storage.MoveRAMDisks(last.def, next.def)
	kept, _ := last.machine.NVRAM().Get() // only a machine that is on can fail
	next.machine.NVRAM().Set(kept)
	v.instances.advance()
	v.terminal.Attach(next.console, next.def.Console.Scrollback)
	v.com2.Attach(next.com2, next.def.Console.Scrollback)
	v.backends.forget()
}

// destroy powers the VM off and frees its resources, including its RAM disks.
func (v *VM) destroy() {
	_ = v.turnOff(func() error {
		v.fire(restartCanceled)
		err := v.machine().Close()
		v.memory.releaseIfOff()
		v.manager.env.Storage.FreeRAMDisks(v.Definition())
		v.terminal.Shrink()
		v.com2.Shrink()
		return err
	})
}
