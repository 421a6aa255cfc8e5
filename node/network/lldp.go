package network

import (
	"slices"

	"ringo/api/bundle"
	"ringo/network/lldp"
)

// startLLDP runs an LLDP agent on each uplink of a network.
func (m *Manager) startLLDP(w *Network) {
	agents := map[string]*lldp.Agent{}
	for i, name := range w.Uplinks {
		nic, err := findNIC(m.nics, name)
		if err != nil {
			continue // newNetworks has said so
		}
		a := lldp.New(lldp.Config{MAC: nic.MAC, Send: w.links[i].Emit, Self: func() *lldp.Self { return m.self(w, name) }})
		w.links[i].OnReserved(a.Receive)
		agents[name] = a
		go func() {
			defer m.env.Log.Recover("LLDP at " + name)
			a.Run(m.env.Life)
		}()
	}
	m.mu.Lock()
	w.agents = agents
	m.mu.Unlock()
}

// self is what the node advertises on a NIC; nil if LLDP is off.
func (m *Manager) self(w *Network, nic string) *lldp.Self {
	s := m.env.Node()
	if !s.LLDP {
		return nil
	}
	addresses := m.Addresses(bundle.RoleManagement)
	return &lldp.Self{
		Chassis: m.nics[0].MAC, Port: nic, PortText: nic + ", network " + w.Name,
		Name: s.Name, Description: "Ringo, a hypervisor", Addresses: addresses[:min(len(addresses), 8)],
	}
}

// Neighbours are the LLDP neighbours of a NIC.
func (m *Manager) Neighbours(nic string) []lldp.Neighbour {
	m.mu.Lock()
	networks := slices.Clone(m.networks)
	var a *lldp.Agent
	for _, w := range networks {
		if x := w.agents[nic]; x != nil {
			a = x
		}
	}
	m.mu.Unlock()
	if a == nil {
		return nil
	}
	return a.Neighbours()
}
