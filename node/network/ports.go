package network

import (
	"errors"
	"fmt"
	"strings"

	"ringo/api/bundle"
	hw "ringo/machine"
	"ringo/memory/budget"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
)

// maxLearned bounds the extra MAC addresses that a NIC has in use, each counted once for each VLAN.
const maxLearned = 1024

// Plug connects NIC i of a VM to a port of its network. The link is down while the VM still runs on
// another node. heap is charged for the NIC's firewall.
func (m *Manager) Plug(v *bundle.VM, i int, down bool, heap *budget.Account, failed func(any, []byte)) (hw.NIC, error) {
	c, err := portConfig(v, i)
	if err != nil {
		return hw.NIC{}, err
	}
	c.Down, c.Failed = down, failed
	n := &guestNIC{vm: v.Name, tags: v.Tags, def: v.NICs[i], seeded: seededAddresses(v, i), config: c, heap: heap}
	if err := m.guests.add(n); err != nil {
		return hw.NIC{}, err
	}
	return hw.NIC{Link: n.port, MAC: c.MAC}, nil
}

// RenameVM gives the ports of a VM its new name. They keep their links, their firewalls and their connections. last
// and next are its definitions before and after, which have the same NICs.
func (m *Manager) RenameVM(last, next *bundle.VM) {
	defer m.refreshNAT()
	g := &m.guests
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range last.NICs {
		n := g.nics[portName(last, i)]
		if n == nil {
			continue
		}
		delete(g.nics, n.config.Name)
		n.vm = next.Name
		n.def.MAC = next.NICs[i].MAC
		n.config.Name = portName(next, i)
		n.port.Rename(n.config.Name)
		g.nics[n.config.Name] = n
	}
}

// SameHardware reports whether two NICs differ at most in what Reconfigure changes.
func SameHardware(a, b *bundle.NIC) bool {
	return a.Slot == b.Slot && a.Model == b.Model && a.MAC == b.MAC && a.Name == b.Name
}

// Reconfigure gives the port of NIC i of a powered-on VM the network and the settings of its definition.
func (m *Manager) Reconfigure(v *bundle.VM, i int) error {
	c, err := portConfig(v, i)
	if err != nil {
		return err
	}
	return m.guests.redefine(v.NICs[i], c)
}

// portConfig returns the port settings from a NIC's own keys. Its network and its firewall add more.
func portConfig(v *bundle.VM, i int) (vswitch.PortConfig, error) {
	d := &v.NICs[i]
	mac, err := MACOf(v, i)
	c := vswitch.PortConfig{
		Name: portName(v, i), MAC: mac, VLAN: uint16(d.VLAN), Learned: maxLearned, Promiscuous: d.Promiscuous, Disconnected: d.Disconnected,
		Addresses: d.Addresses, Isolated: d.Isolated, Send: rate(d.Rate), Receive: rate(d.Rate), NetworkControl: d.NetworkControl,
	}
	for id := 1; id <= bundle.MaxVLAN && len(d.Trunk) > 0; id++ {
		if id != d.VLAN && d.Trunk.Has(id) {
			c.Tagged = append(c.Tagged, uint16(id))
		}
	}
	for _, s := range d.ExtraMACs {
		if s == bundle.AnyMAC {
			c.AnyMAC = true
			continue
		}
		extra, bad := parseMAC(s)
		c.ExtraMACs, err = append(c.ExtraMACs, extra), errors.Join(err, bad)
	}
	return c, err
}

// port finds the port of NIC i of a VM; nil if it has none.
func (m *Manager) port(v *bundle.VM, i int) *vswitch.Port {
	port, _ := m.guests.find(portName(v, i))
	return port
}

// rate is a limit in bytes a second with a burst of 100 ms, and no less than TCP sends at once.
func rate(n uint64) vswitch.Rate {
	if n == 0 {
		return vswitch.Rate{}
	}
	return vswitch.Rate{Bytes: n, Burst: max(n/10, 128<<10)}
}

// portName is the switch's name for the port of a VM's NIC.
func portName(v *bundle.VM, i int) string { return fmt.Sprintf("%s/%d", v.Name, nicNumber(v, i)) }

// nicNumber is the position that a NIC's slot stands for. It stays when an earlier NIC is removed.
func nicNumber(v *bundle.VM, i int) int { return v.NICSlot(i) - bundle.FirstNICSlot }

// PortOwner is the VM that has the port of that name.
func PortOwner(port string) string {
	name, _, _ := strings.Cut(port, "/")
	return name
}

// SetLinksUp connects the NICs of a VM that has migrated here. Its networks learn where it is.
func (m *Manager) SetLinksUp(vm string) (err error) {
	for _, p := range m.guests.portsOf(vm) {
		err = errors.Join(err, p.SetUp(true))
	}
	return err
}

// NICStats are the address and the counters of NIC i of a VM; ok is false while it has no port.
func (m *Manager) NICStats(v *bundle.VM, i int) (mac ether.MAC, s vswitch.Stats, ok bool) {
	if i >= len(v.NICs) { // it was removed just now
		return mac, s, false
	}
	mac, _ = MACOf(v, i) // the definition was checked
	if p := m.port(v, i); p != nil {
		return mac, p.Stats(), true
	}
	return mac, s, false
}
