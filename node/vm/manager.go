package vm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/internal/cpuclaim"
	"ringo/internal/passthrough"
	"ringo/internal/vmid"
	"ringo/internal/wait"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/node/hostusb"
	"ringo/node/log"
	"ringo/node/network"
	"ringo/node/overcommit"
	"ringo/node/storage"
	"ringo/node/storage/san"
	"ringo/node/storage/shares"
	"ringo/node/store"
)

// Env holds the node's services that VMs use.
type Env struct {
	HV         hv.Host
	Log        *log.Log
	Memory     *admission.Controller
	CPUs       int // that run guests
	Overcommit *overcommit.Manager
	Storage    *storage.Backends
	SAN        *san.Manager
	Shares     *shares.Manager
	Networks   *network.Manager
	Config     *store.Config
	PCI        passthrough.Host
	USB        *hostusb.Manager
	// StoreEject stores that a guest has ejected a CD; see Editor.StoreEject.
	StoreEject func(v *VM, drive int) error
	// Life is canceled by EndLife when the node begins to power off.
	Life    context.Context
	EndLife context.CancelFunc
	// RemoteUsers asks the other nodes of the cluster.
	RemoteUsers RemoteUsers
}

// Manager holds the VMs of a node. It is safe for concurrent use.
type Manager struct {
	env         Env
	ha          HA
	saved       SavedStates
	changes     changeLog
	cpus        cpuClaims
	stopping    atomic.Bool // since BeginStopping
	keepsHA     atomic.Bool // the cluster is not told of HA VMs that stop
	anyHeld     atomic.Bool // some VM has failed to stop in time
	closing     atomic.Bool
	autostarted atomic.Bool // Autostart is through

	mu        sync.Mutex     // guards the lists, which are replaced and never changed in place
	local     []*VM          // in the order of ringo.yaml
	clustered []*VM          // HA VMs
	standbys  []*VM          // secondaries of fault-tolerant VMs
	autostart []*VM          // in their start order
	named     map[string]*VM // the VMs in local, by name
}

// NewManager makes a manager without VMs.
func NewManager(env Env) *Manager {
	m := &Manager{env: env, named: map[string]*VM{}}
	m.ha.manager = m
	m.cpus = cpuClaims{cpus: env.CPUs, byVM: map[*VM]cpuclaim.Claim{}}
	m.env.HV.OnHold = func() { m.anyHeld.Store(true) }
	return m
}

// HA returns the cluster's interface to the VMs.
func (m *Manager) HA() *HA { return &m.ha }

// Load makes the VMs of a bundle, once. It leaves out those that this machine cannot run, and the
// error returns why.
func (m *Manager) Load(b *bundle.Bundle) (err error) {
	var all []*VM
	for i := range b.VMs {
		v, failed := newVM(m, b, &b.VMs[i], nil)
		err = errors.Join(err, failed)
		if failed == nil {
			v.nvram.attachLocal(m.env.Config.Store().NVRAM(v.Name()))
			all = append(all, v)
		}
	}
	ran := m.env.Config.Store().Running()
	order := inStartOrder(all, func(v *VM) bool { return v.Definition().StartsWithNode() || slices.Contains(ran, v.Name()) })
	m.mu.Lock()
	defer m.mu.Unlock()
	m.local, m.autostart = all, order
	for _, v := range all {
		m.named[v.Name()] = v
	}
	return err
}

func inStartOrder(all []*VM, starts func(*VM) bool) []*VM {
	order := slices.DeleteFunc(slices.Clone(all), func(v *VM) bool { return !starts(v) })
	slices.SortStableFunc(order, func(a, b *VM) int { return a.Definition().StartOrder - b.Definition().StartOrder })
	return order
}

// AutostartOnly replaces the VMs that Autostart starts.
func (m *Manager) AutostartOnly(names map[string]bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.autostart = inStartOrder(m.local, func(v *VM) bool { return names[v.Name()] })
}

// List returns the VMs of ringo.yaml in its order, and then the HA VMs on this node.
func (m *Manager) List() []*VM {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Concat(m.local, m.clustered)
}

// Local returns the VMs of ringo.yaml.
func (m *Manager) Local() []*VM {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.local)
}

// HAVMs returns the HA VMs on this node. The list must not be changed.
func (m *Manager) HAVMs() []*VM {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.clustered
}

// Find returns the VM with a name or a selector.
func (m *Manager) Find(name string) (*VM, error) {
	if v := m.lookup(name); v != nil {
		return v, nil
	}
	return nil, errdefs.WithOtherVMs(fmt.Errorf("%w: %q", errdefs.ErrNoVM, name), func() string { return m.otherVMs(name) })
}

// lookup returns the VM with a name or a selector, or nil.
func (m *Manager) lookup(name string) *VM {
	if id, ok := vmid.Selected(name); ok {
		return m.lookupID(id)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if v := m.named[name]; v != nil {
		return v
	}
	if i := slices.IndexFunc(m.clustered, func(v *VM) bool { return v.Name() == name }); i >= 0 {
		return m.clustered[i]
	}
	return nil
}

// First returns the VM that autostarts first, or nil.
func (m *Manager) First() *VM {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.autostart) == 0 {
		return nil
	}
	return m.autostart[0]
}

func (m *Manager) autostarts(v *VM) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Contains(m.autostart, v)
}

// Autostart starts the VMs that have autostart, one after the other. Failures are logged.
func (m *Manager) Autostart() {
	m.mu.Lock()
	order := m.autostart
	m.mu.Unlock()
	defer m.autostarted.Store(true)
	if len(order) == 0 {
		return
	}
	order = m.awaitCluster(order)
	sanDown := false // so that not each VM waits for the timeout
	for _, v := range order {
		if v.state().starts > 0 { // a live restart has kept it, or somebody has started it
			continue
		}
		if !wait.Sleep(m.env.Life, v.Definition().StartDelay) {
			return
		}
		err := v.policy.autostart(sanDown)
		_ = v.state().resuming.wait() // for the start order; it reports its own failure
		sanDown = sanDown || errors.Is(err, san.ErrUnavailable)
		switch {
		case errors.Is(err, errdefs.ErrClosing):
			return
		case err != nil && v.CheckNotTaken() != nil && v.Fate() == Superseded: // its deletion is logged
		case err != nil && !v.state().deleted:
			v.policy.autostartErr.Store(&err)
			v.notify()
			v.log.Logf(log.LevelError, "%v", err)
		}
	}
	if m.Open() == nil {
		_ = m.env.Config.Store().SetRunning(nil) // else they start once more
	}
}

// Offer returns the CPU features that this machine offers to migratable guests.
func (m *Manager) Offer() (cpuid.Baseline, error) { return hv.Offer(&m.env.HV) }

// Nested returns the virtualization features that this node can offer to a guest.
func (m *Manager) Nested() []string { return m.env.HV.Nested() }

// CheckNesting returns why a guest with nested virtualization cannot run on this node; see hv.Host.CheckNesting.
func (m *Manager) CheckNesting(seen []string, tscHz uint64) error {
	return m.env.HV.CheckNesting(seen, tscHz)
}

// DryRun makes the hv.VM of a definition without adding it to the node. The caller closes it.
// cpu is the baseline for a definition that has none.
func (m *Manager) DryRun(name string, definition []byte, cpu *cpuid.Baseline) (*bundle.VM, *hv.VM, error) {
	tx := m.env.Config.Lock()
	defer tx.Unlock()
	b, d, err := tx.ParseVM(name, definition)
	if err != nil {
		return nil, nil, err
	}
	h := m.env.HV
	vm, err := hv.New(&h, configOf(m.env.Storage, b, d, cpu))
	return d, vm, err
}

// Validate parses a definition, and checks that this node could run it.
func (m *Manager) Validate(name string, definition []byte) (*bundle.VM, error) {
	d, vm, err := m.DryRun(name, definition, nil)
	if err != nil {
		return nil, err
	}
	return d, vm.Close()
}

// CheckRedefine returns why a VM of this node could not be stopped and redefined now. The definition
// must be valid.
func (m *Manager) CheckRedefine(v *VM, definition []byte) error {
	if err := v.Busy(); err != nil {
		return err
	}
	return v.keeper().checkRedefine(definition)
}

// TextInEffect returns Definition in YAML.
func (m *Manager) TextInEffect(v *VM) ([]byte, error) {
	tx := m.env.Config.Lock()
	defer tx.Unlock()
	return v.textInEffect(tx)
}

func (v *VM) textInEffect(tx store.Tx) ([]byte, error) {
	if text := v.instances.current.Load().text; text != nil && v.Next() != nil {
		return text, nil
	}
	return v.keeper().text(tx)
}
