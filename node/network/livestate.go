package network

import (
	"errors"

	"ringo/network/dhcp"
	"ringo/network/lacp"
	"ringo/network/nat"
)

// State is what the networks need to go on after a live restart, without a neighbour noticing.
type State struct {
	// Leases has the node's own from DHCP, by network.
	Leases map[string]*dhcp.SavedLease `json:"leases,omitempty"`
	// Partners has the LACP partner of each aggregated link, by the name of its NIC.
	Partners map[string]*lacp.Info `json:"partners,omitempty"`
	NAT      *nat.State            `json:"nat,omitempty"`
}

// Export returns the state for the next start.
func (m *Manager) Export() *State {
	s := &State{Leases: map[string]*dhcp.SavedLease{}, Partners: map[string]*lacp.Info{}}
	for _, w := range m.List() {
		if w.own != nil && w.own.Lease() != nil {
			s.Leases[w.Name] = w.own.Lease()
		}
		if w.lacp == nil {
			continue
		}
		for i, link := range w.lacp.Status() {
			if link.State == lacp.Aggregated {
				s.Partners[w.links[i].nic.Name] = &link.Partner
			}
		}
	}
	if r := m.router(); r != nil {
		s.NAT = r.Export()
	}
	return s
}

func (m *Manager) router() *nat.Router {
	m.gateways.mu.Lock()
	defer m.gateways.mu.Unlock()
	return m.gateways.router
}

// BeginImport comes before Load. The node's own ports stay down until EndImport, since its TCP/IP stack would reset the
// connections that NAT does not know yet. s may be nil.
func (m *Manager) BeginImport(s *State) { m.imported.Store(s) }

// EndImport is called when the kept VMs have their ports, and before they run.
func (m *Manager) EndImport() (err error) {
	m.changing.Lock()
	defer m.changing.Unlock()
	s := m.imported.Swap(nil)
	if s == nil {
		return nil
	}
	if r := m.router(); r != nil && s.NAT != nil {
		err = r.Import(s.NAT)
	}
	for _, w := range m.List() {
		if w.own != nil {
			err = errors.Join(err, w.own.port.SetUp(true))
		}
	}
	return err
}
