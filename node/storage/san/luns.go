package san

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/node/errdefs"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/node/storage/hba"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
)

// ErrUnavailable says that a LUN cannot be opened now.
var ErrUnavailable = errcode.Conflict.New("the storage is unavailable", "")

// openTimeout is how long a VM's start waits for a LUN: after a power cut, the node may be up
// before its networks and the SAN.
const openTimeout = 10 * time.Second

// Env is what LUNs need of their node.
type Env struct {
	Life   context.Context // ends when the node begins to power off
	Log    *log.Log
	Bundle func() *bundle.Bundle // nil before the node has one
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	// DialNAS reaches NFS shares.
	DialNAS func(ctx context.Context, network, address string) (net.Conn, error)
}

// Manager has the LUNs that a node uses. Any goroutine may use it.
type Manager struct {
	// HBAs reach the SANs that have WWPNs.
	HBAs *hba.Adapters

	env Env

	mu     sync.Mutex
	all    []*lun
	guard  Guard // of HA VMs
	aborts map[unit]*aborts

	scans   map[string]*scan // the last one of each SAN
	scanned uint8            // counts the scans, and wraps around
}

// NewManager makes a manager without open LUNs.
func NewManager(env Env) *Manager {
	return &Manager{HBAs: hba.New(), env: env, aborts: map[unit]*aborts{}, scans: map[string]*scan{}}
}

// Owner is a VM that opens LUNs. Manager.mu guards its fields.
type Owner struct {
	VM  string
	Key string // by which the guard knows the VM, if that is not its name
	HA  bool
	// StaysReserved, if set, reports whether a VM without HA keeps its reservations when it stops. A node that has been
	// preempted takes a LUN without a reservation for one whose target has restarted, and writes to it again.
	StaysReserved func() bool
}

func (o *Owner) key() string { return cmp.Or(o.Key, o.VM) }

// Identify sets the name and the key of a VM. Its open LUNs get the name, and keep their key.
func (m *Manager) Identify(o *Owner, name, key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.user == hostdisk.VMUser(o.VM) {
			u.user = hostdisk.VMUser(name)
		}
	}
	o.VM, o.Key = name, key
}

// lun is one that is open, or being opened.
type lun struct {
	name, user string // array/1, VM web
	san        *bundle.SAN
	initiator  string // the node's name there
	number     uint16
	released   chan struct{}
	aborting   atomic.Bool // it is only open for an abort that is running

	// Manager.mu guards the rest.
	device      device       // nil while it is being opened
	disk        disk         // the same, unless it is open as a block.Registry
	writer      *Owner       // the VM that writes to it, under a reservation; nil if none does
	reservation *reservation // the writer's reservation
	lost        error        // why it lacks that reservation now
}

// unit identifies a LUN, whatever ringo.yaml calls it.
type unit struct {
	target string
	number uint16
}

func (u *lun) unit() unit { return unit{u.san.Identity(), u.number} }

// prober is the user of a LUN that is opened for a moment. Other users wait for it.
const prober = "a check of the LUN"

// find looks a LUN up in ringo.yaml.
func (m *Manager) find(full, user string) (*lun, error) {
	b := m.env.Bundle()
	if b == nil {
		return nil, errdefs.ErrNoSettings
	}
	s, number, ok := b.PoolUnit(full)
	if !ok {
		return nil, fmt.Errorf("%w: ringo.yaml defines no SAN for the LUN %s", errdefs.ErrNoDevice, full)
	}
	return &lun{name: full, user: user, san: s, initiator: initiator(s, b.Node.Name), number: number, released: make(chan struct{})}, nil
}

// open opens a LUN for one user, who has it alone until close.
func (m *Manager) open(ctx context.Context, full, user string) (*lun, error) {
	u, err := m.find(full, user)
	if err != nil {
		return nil, err
	}
	if err := m.claim(u); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	d, err := m.connect(ctx, u)
	if err != nil {
		m.release(u)
		return nil, fmt.Errorf("%w: LUN %s: %w", ErrUnavailable, full, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	u.device, u.disk = d, d
	m.follow(u)
	return u, nil
}

func (m *Manager) close(u *lun) error {
	defer m.release(u)
	return u.device.Close()
}

// OpenShared opens the quorum disk.
func (m *Manager) OpenShared(unit string) (d block.Shared, free func() error, err error) {
	u, err := m.open(m.env.Life, unit, "the cluster")
	if err != nil {
		return nil, nil, err
	}
	return u.disk, sync.OnceValue(func() error { return m.close(u) }), nil
}

// OpenRegistry makes one attempt to open a LUN that many nodes write to. Instance 0 claims it for
// user. Any other instance is an independent connection, as for a fencing probe, and claims nothing.
func (m *Manager) OpenRegistry(ctx context.Context, name, user string, instance int) (r block.Registry, free func() error, err error) {
	u, err := m.find(name, user)
	if err == nil && instance == 0 {
		err = m.claim(u)
	}
	if err != nil {
		return nil, nil, err
	}
	g, err := m.openRegistry(ctx, u, instance)
	if err != nil {
		m.release(u)
		return nil, nil, fmt.Errorf("%w: LUN %s: %w", ErrUnavailable, name, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	u.device = g
	m.follow(u)
	return g, sync.OnceValue(func() error { return m.close(u) }), nil
}

// Reaches reports whether this node has a working path to a LUN that it does not use.
func (m *Manager) Reaches(ctx context.Context, name string) bool {
	u, err := m.open(ctx, name, prober)
	if err != nil {
		return false
	}
	defer m.close(u)
	return usablePaths(u.device.Paths()) > 0
}

// usablePaths counts the paths that take reads and writes.
func usablePaths(paths []block.Path) (n int) {
	for _, p := range paths {
		if p.State == "active" || p.State == "slower" {
			n++
		}
	}
	return n
}

// Status describes a LUN that is in use.
type Status struct {
	Name   string // as SAN/NUMBER
	User   string // such as VM web
	VM     string // empty if no VM has it as a disk
	Key    string // of the VM that writes to it under a reservation; empty if none does
	Paths  []block.Path
	Usable int   // how many of the paths take reads and writes
	Lost   error // why its reservation is gone; nil if it is not
}

// List lists the LUNs that are in use, by name.
func (m *Manager) List() (all []Status) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.device != nil && u.user != prober {
			s := Status{Name: u.name, User: u.user, Paths: u.device.Paths(), Lost: u.lost}
			if vm, ok := strings.CutPrefix(u.user, hostdisk.VMUser("")); ok {
				s.VM = vm
			}
			if u.writer != nil {
				s.Key = u.writer.key()
			}
			s.Usable = usablePaths(s.Paths)
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b Status) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// claim refuses a LUN that has a user, by whatever name.
func (m *Manager) claim(u *lun) error {
	for {
		switch o := m.add(u); {
		case o == nil:
			return nil
		case o.user == prober && u.user != prober:
			<-o.released
		case o.aborting.Load():
			return fmt.Errorf("LUN %s: %w: their abort is still running", u.name, block.ErrUnproven)
		default:
			return fmt.Errorf("%w: %s cannot have %s, because %s has it", errdefs.ErrInUse, u.user, u.name, o.user)
		}
	}
}

// add lists a LUN, or returns the entry that has it.
func (m *Manager) add(u *lun) *lun {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range m.all {
		if o.unit() == u.unit() {
			return o
		}
	}
	m.all = append(m.all, u)
	return nil
}

func (m *Manager) release(u *lun) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = slices.DeleteFunc(m.all, func(o *lun) bool { return o == u })
	close(u.released)
}

// WithoutPath names a LUN of a VM that has no usable path; empty if there is none.
func (m *Manager) WithoutPath(vm string) string {
	user := hostdisk.VMUser(vm)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.user == user && u.device != nil && usablePaths(u.device.Paths()) == 0 {
			return u.name
		}
	}
	return ""
}

// Devices lists the open LUNs with their paths.
func (m *Manager) Devices() (all []hostdisk.Device) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.device != nil {
			all = append(all, hostdisk.Device{Name: u.name, Driver: u.driver(), Info: u.device.Info(), User: u.user, Paths: u.device.Paths()})
			if u.lost != nil {
				all[len(all)-1].Label = "reservation lost"
			}
		}
	}
	slices.SortFunc(all, func(a, b hostdisk.Device) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Problems lists the paths that are down or avoided, the reservations that are lost, and unproven fences.
func (m *Manager) Problems() (all []health.Problem) {
	for _, s := range m.List() {
		lun := "lun " + s.Name
		for _, p := range s.Paths {
			if p.State == "down" {
				lost := health.Warningf(health.PathLost, lun, "the path to LUN %s by %s is down, and %d of %d are usable: %s", s.Name, p.Portal, s.Usable, len(s.Paths), p.Why)
				if s.Usable == 0 {
					lost.Severity = health.Critical
				}
				all = append(all, lost)
			} else if p.Why != "" {
				all = append(all, health.Warningf(health.PathLost, lun, "the path to LUN %s by %s is avoided for now: %s", s.Name, p.Portal, p.Why))
			}
		}
		if s.Lost != nil {
			all = append(all, health.Criticalf(health.ReservationLost, lun, "the %s has lost its reservation on LUN %s: %v", s.User, s.Name, s.Lost))
		}
	}
	return slices.Concat(all, m.unprovenFences(), m.fullShares())
}
