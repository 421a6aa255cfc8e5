package network

import (
	"bytes"
	"slices"

	"ringo/network/ether"
	vswitch "ringo/network/switch"
)

// Wake broadcasts the magic packet of Wake-on-LAN for some addresses on all networks with a link, since the NIC
// that can wake a machine may be in any. It returns their names.
func (m *Manager) Wake(targets []ether.MAC) (networks []string) {
	for _, w := range m.List() {
		if w.HasLink() && w.wake(m.ownMAC(w), targets) == nil {
			networks = append(networks, w.Name)
		}
	}
	return networks
}

// wake sends the wake-up frames in the node's own VLAN. If the node has no address on the network, it uses the guests'
// VLAN.
func (w *Network) wake(from ether.MAC, targets []ether.MAC) error {
	var frames []ether.Frame
	for _, to := range targets {
		p := magicPacket(from, to)
		frames = append(frames, ether.Frame{Pieces: [][]byte{p}, Len: len(p)})
	}
	if w.own != nil {
		w.own.port.Send(frames)
		return nil
	}
	p, err := w.Add(vswitch.PortConfig{Name: "wake-on-lan/" + w.Name, Group: w.Name, MAC: from, MTU: w.MTU, VLAN: uint16(w.GuestVLAN())})
	if err != nil {
		return err
	}
	p.Send(frames)
	return p.Close()
}

// magicPacket has the EtherType of Wake-on-LAN, so it needs no IPv4.
func magicPacket(from, target ether.MAC) []byte {
	ones := bytes.Repeat([]byte{0xff}, len(target))
	return slices.Concat(ones, from[:], []byte{0x08, 0x42}, ones, bytes.Repeat(target[:], 16))
}
