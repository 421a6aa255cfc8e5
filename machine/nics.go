package machine

import (
	"fmt"

	"ringo/devices/e1000e"
	"ringo/devices/virtio"
	"ringo/devices/virtio/net"
)

// addNIC makes the device of NIC number i. Its slot is the same for every model.
func (m *Machine) addNIC(h virtio.Host, i int, n NIC) error {
	c, name := &m.cfg, fmt.Sprintf("nic%d", i)
	if n.Model != ModelE1000e || !c.Version.Has(Q35) {
		v, err := net.New(h, net.Config{Name: name, Link: n.Link, MAC: n.MAC, Pairs: min(len(c.Areas), net.MaxPairs)})
		return m.addDevice(firstNIC+i, v, err)
	}
	nic, err := e1000e.New(e1000e.Config{
		Name: name, Link: n.Link, MAC: n.MAC,
		Memory: c.Memory, Clock: c.Clock, Budget: c.Budget, Meter: c.Meter, Log: c.Log,
	})
	if err != nil {
		return err
	}
	m.all = append(m.all, nic)
	return m.pci.Add(firstNIC+i, nic.Function())
}
