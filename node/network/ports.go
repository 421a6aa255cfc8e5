package network

import (
	"errors"
	"fmt"
	"strings"

	"ringo/api/bundle"
	hw "ringo/machine"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/node/errdefs"
)

// Plug connects NIC i of a VM to a port of its network. The link is down while the VM still runs on
// another node.
func (m *Manager) Plug(v *bundle.VM, i int, down bool, failed func(any, []byte)) (hw.NIC, error) {
	d := &v.NICs[i]
	mac, err := MACOf(v, i)
	if err != nil {
		return hw.NIC{}, err
	}
	for _, w := range m.List() {
		if w.Name != d.Network {
			continue
		}
		p, err := w.Add(vswitch.PortConfig{
			Name: portName(v, i), MAC: mac, VLAN: uint16(d.VLAN), Failed: failed,
			Addresses: d.Addresses, Isolated: d.Isolated, Send: rate(d.Rate), Receive: rate(d.Rate), Down: down,
		})
		return hw.NIC{Link: p, MAC: mac}, err
	}
	return hw.NIC{}, fmt.Errorf("%w: the network %s could not be made", errdefs.ErrNoDevice, d.Network)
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
	for _, w := range m.List() {
		for _, p := range w.Ports() {
			if PortOwner(p.Name()) == vm {
				err = errors.Join(err, p.SetUp(true))
			}
		}
	}
	return err
}

// NICStats are the address and the counters of NIC i of a VM; ok is false while it has no port.
func (m *Manager) NICStats(v *bundle.VM, i int) (mac ether.MAC, s vswitch.Stats, ok bool) {
	if i >= len(v.NICs) { // it was removed just now
		return mac, s, false
	}
	mac, _ = MACOf(v, i) // the definition was checked
	for _, w := range m.List() {
		for _, p := range w.Ports() {
			if w.Name == v.NICs[i].Network && p.Name() == portName(v, i) {
				return mac, p.Stats(), true
			}
		}
	}
	return mac, s, false
}
