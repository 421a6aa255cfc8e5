package network

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"ringo/api/bundle"
	"ringo/memory/budget"
	"ringo/network/nat"
	"ringo/node/admission"
)

// gateways keeps the routers of the NAT networks in line with the networks, the VMs and the node's addresses.
type gateways struct {
	mu       sync.Mutex          // taken after Manager.changing, and before guests.mu and the stacks' locks
	router   *nat.Router         // nil without NAT networks
	account  *budget.Account     // of router
	byGroup  map[string]*gateway // see Network.group
	outsides map[*own]*nat.Outside
	defined  []bundle.VM // the VMs in ringo.yaml
	portals  []netip.AddrPort
	closed   bool
}

// SetNAT applies a ringo.yaml: its VMs keep their leases while they are off, and its SANs are blocked for guests.
func (m *Manager) SetNAT(b *bundle.Bundle) {
	m.gateways.mu.Lock()
	m.gateways.defined, m.gateways.portals = b.VMs, portalsOf(b)
	m.gateways.mu.Unlock()
	m.refreshNAT()
}

// refreshNAT updates the NAT networks, for a caller that has not changed the networks themselves.
func (m *Manager) refreshNAT() {
	if err := m.updateNAT(); err != nil {
		m.env.Log.Errorf("%v", err)
	}
}

// updateNAT starts, configures and stops gateways.
func (m *Manager) updateNAT() (err error) {
	s := &m.gateways
	s.mu.Lock()
	defer s.mu.Unlock()
	all := m.List()
	for group, g := range s.byGroup {
		i := slices.IndexFunc(all, func(w *Network) bool { return w.group == group })
		if s.closed || i < 0 || all[i].Switch != g.sw || all[i].def.NAT.Subnet != g.subnet {
			err = errors.Join(err, g.close())
			delete(s.byGroup, group)
		}
	}
	used := map[*own]bool{}
	for _, w := range all {
		if !w.def.NAT.Enabled() || s.closed {
			continue
		}
		if failed := m.updateGateway(w, all, used); failed != nil {
			err = errors.Join(err, fmt.Errorf("network %s: NAT: %w", w.Name, failed))
		}
	}
	for o, outside := range s.outsides {
		if !used[o] {
			o.Intercept(nil)
			outside.Close()
			delete(s.outsides, o)
		}
	}
	if len(s.byGroup) == 0 && s.router != nil {
		s.router = nil
		s.account.Give(nat.Cost())
	}
	return err
}

// closeNAT stops the gateways for good.
func (m *Manager) closeNAT() {
	m.gateways.mu.Lock()
	m.gateways.closed = true
	m.gateways.mu.Unlock()
	m.refreshNAT()
}

// updateGateway creates or reconfigures a network's gateway, and records in used the stack through which its traffic
// leaves. The caller holds gateways.mu.
func (m *Manager) updateGateway(w *Network, all []*Network, used map[*own]bool) (err error) {
	s := &m.gateways
	if s.router == nil {
		s.account = m.env.Memory.Account(admission.Network)
		s.account.Force(nat.Cost())
		s.router = nat.New(m.coarse.now, func(reason any, trace []byte) { m.env.Log.Errorf("NAT has failed inside Ringo: %v\n%s", reason, trace) })
		s.byGroup, s.outsides = map[string]*gateway{}, map[*own]*nat.Outside{}
	}
	g := s.byGroup[w.group]
	if g == nil {
		if g, err = m.newGateway(w, s.router); err != nil {
			return err
		}
		s.byGroup[w.group] = g
	}
	via := outsideNetwork(w, all)
	settings := m.natSettings(w, via, all)
	if via != nil {
		settings.Via, used[via.own] = m.outsideOf(via), true
	}
	g.inside.Configure(settings)
	g.names.SetDomains(w.domains()...)
	w.gateway.Store(g)
	return m.serveNames(g, w)
}

// outsideNetwork returns the network through which a NAT network's traffic leaves; nil if there is none.
func outsideNetwork(w *Network, all []*Network) *Network {
	var list []bundle.Network
	for _, o := range all {
		if o.def.Own.Any() {
			list = append(list, o.def)
		}
	}
	if via := byName(all, w.def.NAT.WayOut(list)); via != nil && via.own != nil {
		return via
	}
	return nil
}

// nodeServices lists the ports on which the node listens on a network.
func nodeServices(w *Network) (all []nat.Service) {
	for _, s := range w.def.NodeServices() {
		all = append(all, nat.Service{Protocol: uint16(s.Protocol), Port: s.Port})
	}
	return all
}

// outsideOf puts the router in front of the node's stack on a network. The lock is held.
func (m *Manager) outsideOf(via *Network) *nat.Outside {
	s := &m.gateways
	o := s.outsides[via.own]
	if o == nil {
		o = s.router.AddOutside(via.own.port, via.own.mac)
		s.outsides[via.own] = o
		via.own.Intercept(o)
		o.Reserve(via.own.HighPorts())
	}
	o.SetListening(nodeServices(via))
	o.Configure(via.own.Routing())
	return o
}
