package network

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	vswitch "ringo/network/switch"
	"ringo/node/admission"
	"ringo/node/inventory"
	"ringo/node/log"
)

// Env is what networks need of their node.
type Env struct {
	Life   context.Context // ends when the node begins to power off
	Log    *log.Log
	Memory *admission.Controller
	NICs   []NIC
	Node   func() bundle.Node // its current settings
}

// Manager has the networks of a node. Any goroutine may use it.
type Manager struct {
	env  Env
	nics atomic.Pointer[[]NIC] // replaced, never changed

	clock        atomic.Pointer[timeKeeper] // nil before KeepTime
	clockIsRight atomic.Bool                // see TrustClock
	imported     atomic.Pointer[State]      // nil unless between BeginImport and EndImport

	coarse  coarseClock
	members atomic.Pointer[[]netip.Addr] // see AllowMembers
	guests  guests

	gateways gateways
	cards    cardFitter

	open  context.Context // ends by Close
	close context.CancelFunc

	changing sync.Mutex // held while networks or listeners are opened; taken before mu

	mu        sync.Mutex
	networks  []*Network
	listeners []*listener

	reported map[*vswitch.Port]dropReports // only LogDrops uses it
}

// NewManager makes a manager without networks.
func NewManager(env Env) *Manager {
	m := &Manager{env: env, coarse: coarseClock{started: time.Now()}}
	m.guests.init(m)
	m.cards.manager = m
	m.nics.Store(&env.NICs)
	m.open, m.close = context.WithCancel(context.Background())
	return m
}

// Close ends LACP and NAT. They outlast Env.Life, because VMs need them while they shut down.
func (m *Manager) Close() {
	m.close()
	m.closeNAT()
}

// Load gives the NICs the names that the inventory remembers, and makes the first networks. The
// error says what was left out.
func (m *Manager) Load(list []bundle.Network, records []inventory.Name) error {
	enumerated := m.restoreNames(records)
	networks, err := newNetworks(list, m.NICs(), nil)
	m.replaceMissingNICs(networks, records, enumerated)
	m.changing.Lock()
	defer m.changing.Unlock()
	return errors.Join(err, m.replace(networks))
}

// List gives the networks in the order of ringo.yaml.
func (m *Manager) List() []*Network {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.networks
}

// NICs returns the host's NICs, used or not.
func (m *Manager) NICs() []NIC { return *m.nics.Load() }

// LinklessOf names a network of a VM that has lost all its uplinks' links; "" if there is none.
func (m *Manager) LinklessOf(v *bundle.VM) string {
	all := m.List()
	for _, nic := range v.NICs {
		if w := byName(all, nic.Network); w != nil && !nic.Disconnected && w.Carrier().linkless() {
			return w.Name
		}
	}
	return ""
}

// Linkless names the networks that have uplinks, but none with a link.
func (m *Manager) Linkless() (names []string) {
	for _, w := range m.List() {
		if w.linkless() {
			names = append(names, w.Name)
		}
	}
	return names
}
