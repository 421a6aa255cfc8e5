package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/network/dhcp"
	"ringo/network/ether"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
	"ringo/node/admission"
)

// OwnPort is the switch's name for the node's own port.
const OwnPort = "node"

// ErrNoAddress says that the node has no address on a network with the role.
var ErrNoAddress = errcode.Conflict.New("the node has no address for this", "")

// own is the node on a network.
type own struct {
	Host
	port    *vswitch.Port
	mac     ether.MAC
	started time.Time
}

// updateStack configures the node's own addresses on a network, if it has any. With announce, new addresses are
// announced to the neighbours.
func (m *Manager) updateStack(w *Network, announce bool) error {
	o := &w.def.Own
	if w.own != nil {
		moved := w.own.port.MoveTo(cmp.Or(w.Carrier().ownVia, w).Switch, m.ownPortConfig(w))
		return errors.Join(moved, w.own.SetStatic(o.Addresses, o.Gateways, o.DNS, routesOf(o)...))
	}
	if !o.Any() {
		return nil
	}
	c := m.ownPortConfig(w)
	var lease *dhcp.SavedLease
	if kept := m.imported.Load(); kept != nil {
		c.Down, lease = true, kept.Leases[w.Name]
	}
	p, err := cmp.Or(w.Carrier().ownVia, w).Add(c)
	if err != nil {
		return fmt.Errorf("network %s: the node gets no address: %w", w.Name, err)
	}
	s, err := stack.New(stack.Config{
		Link: p, MAC: c.MAC, Name: m.env.Node().Name, Account: m.env.Memory.Account(admission.Network),
		Log:       func(format string, args ...any) { m.env.Log.Infof("network "+m.presentName(w)+": "+format, args...) },
		Warn:      func(format string, args ...any) { m.env.Log.Warnf("network "+m.presentName(w)+": "+format, args...) },
		Leased:    func() { go m.refreshNAT() },
		Addresses: o.Addresses, Gateways: o.Gateways, Routes: routesOf(o), DNS: o.DNS, DHCP: o.DHCP, SLAAC: o.SLAAC, Announce: announce,
		Lease: lease,
	})
	if err != nil {
		return errors.Join(fmt.Errorf("network %s: the node gets no address: %w", w.Name, err), p.Close())
	}
	w.own = &own{s, p, c.MAC, time.Now()}
	return nil
}

func (m *Manager) ownPortConfig(w *Network) vswitch.PortConfig {
	name := w.Name
	c := vswitch.PortConfig{
		Name: OwnPort, Group: w.group, MAC: m.ownMAC(w), MTU: w.MTU, VLAN: uint16(w.def.Own.VLAN), Priority: true, Private: true,
		Failed: func(reason any, trace []byte) {
			m.env.Log.Errorf("network %s: the node's own port has failed inside Ringo: %v\n%s", name, reason, trace)
		},
	}
	if via := w.Carrier().ownVia; via != nil { // that network may have a port of the node already
		c.Name, c.Group, c.MTU = OwnPort+"@"+name, via.group, min(w.MTU, via.MTU)
	}
	if allowed := w.def.Own.AllowedSources; len(allowed) > 0 {
		c.Filter = &sourceFilter{allowed: allowed, members: &m.members}
	}
	return c
}

func routesOf(o *bundle.Own) (all []stack.Route) {
	for _, r := range o.Routes {
		all = append(all, stack.Route(r))
	}
	return all
}

// stopStack ends the node's connections on a network.
func (w *Network) stopStack() error {
	if w.own == nil {
		return nil
	}
	return errors.Join(w.own.Close(), w.own.port.Close())
}

// keepsStack reports whether the TCP/IP stack of a network can serve its successor, with its connections.
func (m *Manager) keepsStack(w, next *Network) bool {
	was, is := &w.def.Own, &next.def.Own
	if w.def.Has(bundle.RoleManagement) && !next.def.Has(bundle.RoleManagement) {
		return false // a connection that outlived its listener would pass for a way in
	}
	return w.own != nil && is.Any() && w.MTU == next.MTU && m.ownMAC(w) == m.ownMAC(next) &&
		w.Carrier().group == next.Carrier().group && w.Carrier().ownVia == next.Carrier().ownVia &&
		was.VLAN == is.VLAN && was.DHCP == is.DHCP && was.SLAAC == is.SLAAC && was.HasIPv6() == is.HasIPv6()
}

// ownMAC returns the node's MAC address on a network. It is the first uplink's address, which is printed on the NIC. A
// network on a parent derives its address from the parent's, and a network without uplinks derives it from names.
func (m *Manager) ownMAC(w *Network) ether.MAC {
	if uplinks := w.Carrier().Uplinks; len(uplinks) > 0 {
		if nic, err := findNIC(m.NICs(), uplinks[0]); err == nil && w.parent == nil {
			return nic.MAC
		} else if err == nil {
			return derivedMAC(fmt.Sprintf("ringo NIC %s on %s", nic.MAC, w.def.FirstName()))
		}
	}
	return derivedMAC(fmt.Sprintf("ringo node %s on %s", m.env.Node().Name, w.def.FirstName()))
}

// Addresses returns the addresses that the node has on the network now.
func (w *Network) Addresses() []netip.Prefix {
	if w.own == nil {
		return nil
	}
	return w.own.Addresses()
}

// Roles are what the network is used for.
func (w *Network) Roles() (all []bundle.Role) {
	for _, r := range bundle.Roles() {
		if w.def.Has(r) {
			all = append(all, r)
		}
	}
	return all
}

// Addresses are the node's own on the networks of a role.
func (m *Manager) Addresses(role bundle.Role) (all []netip.Addr) {
	for _, w := range m.withRole(role) {
		for _, a := range w.Addresses() {
			all = append(all, a.Addr())
		}
	}
	return all
}

// MigrationAddresses are the node's own that have the role migration and not management.
func (m *Manager) MigrationAddresses() []netip.Addr {
	management := m.Addresses(bundle.RoleManagement)
	return slices.DeleteFunc(m.Addresses(bundle.RoleMigration), func(a netip.Addr) bool { return slices.Contains(management, a) })
}

// withRole lists the networks with a role on which the node has a TCP/IP stack.
func (m *Manager) withRole(role bundle.Role) (all []*Network) {
	for _, w := range m.List() {
		if w.own != nil && w.def.Has(role) {
			all = append(all, w)
		}
	}
	return all
}

// UplinksFor returns the NICs by which the node has an address in a role.
func (m *Manager) UplinksFor(role bundle.Role) (all []*NIC) {
	for _, w := range m.withRole(role) {
		all = append(all, w.Carrier().nics...)
	}
	return all
}

// Bulk is the network for Dial of a TCP connection that carries disks or memory.
const Bulk = stack.Bulk

// Dial connects to HOST:PORT over the networks of a role. TCP connections for storage and migration are Bulk. Heartbeat
// connections are marked as network control.
func (m *Manager) Dial(ctx context.Context, role bundle.Role, network, address string) (net.Conn, error) {
	list := m.withRole(role)
	if len(list) == 0 {
		return nil, fmt.Errorf("%w: give a network of ringo.yaml addresses and the role %s", ErrNoAddress, role)
	}
	if network == "tcp" && (role == bundle.RoleStorage || role == bundle.RoleMigration) {
		network = Bulk
	} else if network == "tcp" && role == bundle.RoleHeartbeat {
		network = stack.Control
	}
	return m.dialOn(ctx, list, network, address)
}

// DialNAS connects to a NAS through a network with the role storage or management. A NAS for ISOs and backups is often
// only on a management network. If no such network has the host's subnet or a route to it, a storage network's gateway
// is preferred.
func (m *Manager) DialNAS(ctx context.Context, network, address string) (net.Conn, error) {
	list := append(m.withRole(bundle.RoleStorage), m.withRole(bundle.RoleManagement)...)
	if len(list) == 0 {
		return nil, fmt.Errorf("%w: give a network of ringo.yaml addresses and the role storage or management", ErrNoAddress)
	}
	if network == "tcp" {
		network = Bulk
	}
	return m.dialOn(ctx, list, network, address)
}
