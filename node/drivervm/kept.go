package drivervm

import (
	"strings"

	"ringo/network/ether"
)

// A live restart ends the driver VMs, and the next start boots them while the guests run. Their ports are there before,
// without a link, so that the networks have the same uplinks and MAC addresses throughout.

// KeptPort describes a port to the next start.
type KeptPort struct {
	PCI    string    `json:"pci"` // of its VM's first device
	ID     string    `json:"id"`
	Driver string    `json:"driver"`
	MAC    ether.MAC `json:"mac"`
	MTU    int       `json:"mtu"`
}

// PCI returns the address of the first device of the port's VM.
func (p *Port) PCI() string { return strings.TrimPrefix(p.VM.Name, namePrefix) }

// Describe returns what Expect takes.
func (p *Port) Describe() KeptPort {
	return KeptPort{PCI: p.PCI(), ID: p.id, Driver: p.Driver, MAC: p.MAC, MTU: int(p.mtu.Load())}
}

// Expect makes a port that the last start has had. It comes before Start.
func (m *Manager) Expect(k KeptPort) *Port {
	v := m.vmAt(k.PCI)
	if v.ports == nil {
		v.ports = &ports{vm: v}
	}
	p := &Port{VM: v, Driver: k.Driver, MAC: k.MAC, id: k.ID}
	p.mtu.Store(int32(k.MTU))
	v.ports.all = append(v.ports.all, p)
	return p
}
