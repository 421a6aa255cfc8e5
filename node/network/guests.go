package network

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"ringo/api/bundle"
	"ringo/memory/budget"
	"ringo/network/firewall"
	vswitch "ringo/network/switch"
	"ringo/node/errdefs"
)

// guests keeps the ports of the powered-on VMs in line with their definitions, their networks and the firewall's rules.
type guests struct {
	manager *Manager

	mu    sync.Mutex           // taken after Manager.changing, and before Manager.mu and the switches' locks
	nics  map[string]*guestNIC // by the name of the port
	rules rules
}

// guestNIC is a NIC of a powered-on VM.
type guestNIC struct {
	vm     string
	tags   []string // of the VM
	def    bundle.NIC
	seeded []netip.Addr       // by cloud-init
	config vswitch.PortConfig // of portConfig
	heap   *budget.Account
	port   *vswitch.Port

	applied  placement
	firewall *firewall.Filter // nil without rules
	policy   firewall.Policy
	tracked  int // the size of its table
	asked    int // the size that it was made for
}

// placement holds the settings of a port that come from its network, not from its NIC's definition.
type placement struct {
	sw        *vswitch.Switch
	mtu, vlan int
	confined  bool // to the VLAN of its network, although it names others
	firewall  *firewall.Filter
}

func (g *guests) init(m *Manager) { g.manager, g.nics = m, map[string]*guestNIC{} }

// add creates a NIC's port. The port stays down until it is on its switch and has its firewall.
func (g *guests) add(n *guestNIC) error {
	w, err := g.networkOf(&n.def)
	if err != nil {
		return err
	}
	c, up := n.config, !n.config.Down
	c.Down, c.Closed = true, func() { g.remove(n) }
	if n.port, err = w.Add(c); err != nil {
		return err
	}
	g.mu.Lock()
	if err = g.admit(n); err == nil {
		g.nics[c.Name] = n
	}
	g.mu.Unlock()
	if err == nil {
		g.manager.refreshNAT()
		err = n.port.SetUp(up)
	}
	if err != nil {
		return errors.Join(err, n.port.Close())
	}
	return nil
}

// admit applies a new definition to a NIC. It fails if there is no memory for the NIC's firewall. The lock is held.
func (g *guests) admit(n *guestNIC) error {
	if err := g.updateFirewall(n, false); err != nil {
		return err
	}
	return g.update(n)
}

func (g *guests) remove(n *guestNIC) {
	defer g.manager.refreshNAT()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.nics[n.config.Name] == n {
		delete(g.nics, n.config.Name)
	}
	n.dropFirewall()
}

func (g *guests) networkOf(d *bundle.NIC) (*Network, error) {
	if w := byName(g.manager.List(), d.Network); w != nil {
		return w, nil
	}
	return nil, fmt.Errorf("%w: the network %s could not be made", errdefs.ErrNoDevice, d.Network)
}

// redefine changes a NIC's definition. After an error it keeps the old one.
func (g *guests) redefine(d bundle.NIC, c vswitch.PortConfig) error {
	defer g.manager.refreshNAT()
	g.mu.Lock()
	defer g.mu.Unlock()
	n := g.nics[c.Name]
	if n == nil {
		return fmt.Errorf("%w: there is no port %s", errdefs.ErrNoDevice, c.Name)
	}
	last, lastConfig, mtu := n.def, n.config, n.applied.mtu
	n.def, n.config, n.applied = d, c, placement{}
	if err := g.admit(n); err != nil {
		n.def, n.config = last, lastConfig
		return errors.Join(err, g.update(n))
	}
	if n.applied.mtu != mtu {
		g.manager.env.Log.Warnf("VM %s: learns the MTU %d of network %s at its next start", n.vm, n.applied.mtu, d.Network)
	}
	return nil
}

// updateAll updates all ports after a change of the networks.
func (g *guests) updateAll() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.updateEach()
}

// updateEach updates all NICs. The lock is held.
func (g *guests) updateEach() (err error) {
	for _, n := range g.nics {
		if failed := g.update(n); failed != nil {
			err = errors.Join(err, fmt.Errorf("VM %s: %w", n.vm, failed))
		}
	}
	return err
}

// update installs a NIC's firewall, and puts its port on the right switch. The caller holds mu.
func (g *guests) update(n *guestNIC) error {
	w, err := g.networkOf(&n.def)
	if err != nil {
		return err
	}
	_ = g.updateFirewall(n, true) // it cannot fail then
	now := placement{w.Switch, w.MTU, cmp.Or(n.def.VLAN, w.GuestVLAN()), false, n.firewall}
	// The check of ringo.yaml catches this only for a network with the key "on", and not for the older definition with
	// which a VM may still run.
	if w.parent != nil && (now.vlan != w.GuestVLAN() || len(n.def.Trunk) > 0) {
		now.vlan, now.confined = w.GuestVLAN(), true
	}
	if now == n.applied {
		return nil
	}
	c := n.config
	c.Group, c.MTU, c.VLAN = w.group, now.mtu, uint16(now.vlan)
	c.Tagged = slices.DeleteFunc(slices.Clone(c.Tagged), func(id uint16) bool { return id == c.VLAN || now.confined })
	if n.firewall != nil {
		c.Filter = n.firewall
	}
	if err := n.port.MoveTo(now.sw, c); err != nil {
		return err
	}
	n.applied = now
	return nil
}

// find returns a port and its firewall. Either may be nil.
func (g *guests) find(port string) (*vswitch.Port, *firewall.Filter) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if n := g.nics[port]; n != nil {
		return n.port, n.firewall
	}
	return nil, nil
}

func (g *guests) portsOf(vm string) (all []*vswitch.Port) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range g.nics {
		if n.vm == vm {
			all = append(all, n.port)
		}
	}
	return all
}
