package node

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"strings"

	"ringo/api/bundle"
	hw "ringo/machine"
	"ringo/network/ether"
	"ringo/network/lldp"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
)

// HostNIC is a network card of the machine.
type HostNIC struct {
	Name   string // eth0, eth1, ... in the order of the PCI bus, or as the node remembers it
	Driver string
	MAC    ether.MAC
	ether.Link
}

// Network is a switch with its definition.
type Network struct {
	*vswitch.Switch
	Name    string
	MTU     int
	Uplinks []string // cards of the machine that it uses, by their Name, the preferred one first

	def    bundle.Network
	stack  *stack.Stack // of the node itself; nil: it has no address there
	ownVia *Network     // has the node's own port in the place of this one; see replaceMissingNICs
	agents map[string]*lldp.Agent
	links  []*vswitch.Uplink // in the order of Uplinks
}

// newNetworks makes the switches of a bundle beside those that there are. An uplink that
// is not there, or that another network has, is an error, and the network goes on
// without it.
func newNetworks(list []bundle.Network, cards []HostNIC, others []*Network) ([]*Network, error) {
	var all []*Network
	var errs []error
	taken := map[string]string{}
	for _, o := range others {
		for _, name := range o.Uplinks {
			taken[name] = o.Name
		}
	}
	for _, d := range list {
		s, err := vswitch.New(vswitch.Config{MTU: d.MTU})
		if err != nil {
			errs = append(errs, fmt.Errorf("network %s: %w", d.Name, err))
			continue
		}
		n := &Network{Switch: s, Name: d.Name, MTU: d.MTU, def: d}
		for _, name := range d.Uplinks {
			card, err := findNIC(cards, name)
			if err == nil && taken[card.Name] != "" {
				err = fmt.Errorf("%w: network %s has %s", ErrInUse, taken[card.Name], card.Name)
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("network %s goes on without the uplink %s: %w", d.Name, name, err))
				continue
			}
			taken[card.Name] = d.Name
			n.addUplink(card)
		}
		all = append(all, n)
	}
	return all, errors.Join(errs...)
}

func (w *Network) addUplink(card *HostNIC) {
	w.Uplinks = append(w.Uplinks, card.Name)
	w.links = append(w.links, w.AddUplink(card.Link))
}

// findNIC finds a NIC by its name or its MAC address.
func findNIC(cards []HostNIC, name string) (*HostNIC, error) {
	mac, _ := net.ParseMAC(name) // nil for a name
	var found *HostNIC
	var names []string
	for i := range cards {
		c := &cards[i]
		names = append(names, fmt.Sprintf("%s (%s)", c.Name, c.MAC))
		if c.Name != name && !bytes.Equal(c.MAC[:], mac) {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("%w: the address is ambiguous: %s and %s both have it", ErrNoDevice, found.Name, c.Name)
		}
		found = c
	}
	if found != nil {
		return found, nil
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%w: no driver has found a network card in this machine", ErrNoDevice)
	}
	return nil, fmt.Errorf("%w; there are %s", ErrNoDevice, strings.Join(names, ", "))
}

// plug gives a network card of a VM a port of its network, without a cable if the VM still
// runs elsewhere.
func (n *Node) plug(v *bundle.VM, i int, elsewhere bool, failed func(any, []byte)) (hw.NIC, error) {
	d := &v.NICs[i]
	mac, err := macOf(v, i)
	if err != nil {
		return hw.NIC{}, err
	}
	for _, w := range n.Networks() {
		if w.Name != d.Network {
			continue
		}
		p, err := w.Add(vswitch.PortConfig{
			Name: portName(v, i), MAC: mac, VLAN: uint16(d.VLAN), Failed: failed,
			Addresses: d.Addresses, Isolated: d.Isolated, Send: rate(d.Rate), Receive: rate(d.Rate), Down: elsewhere,
		})
		return hw.NIC{Link: p, MAC: mac}, err
	}
	return hw.NIC{}, fmt.Errorf("%w: the network %s could not be made", ErrNoDevice, d.Network)
}

// rate is a limit in bytes a second that lets a tenth of a second's worth through at
// once, and never less than TCP sends so.
func rate(n uint64) vswitch.Rate {
	if n == 0 {
		return vswitch.Rate{}
	}
	return vswitch.Rate{Bytes: n, Burst: max(n/10, 128<<10)}
}

// NICStats are a network card's address and counters; ok is false while the VM is off.
func (vm *VM) NICStats(i int) (mac ether.MAC, s vswitch.Stats, ok bool) {
	mac, _ = macOf(vm.def(), i) // the definition was checked
	for _, w := range vm.node.Networks() {
		for _, p := range w.Ports() {
			if w.Name == vm.def().NICs[i].Network && p.Name() == portName(vm.def(), i) {
				return mac, p.Stats(), true
			}
		}
	}
	return mac, s, false
}

// portName is what the switch calls the port of a VM's card.
func portName(v *bundle.VM, i int) string { return fmt.Sprintf("%s/%d", v.Name, i) }

// PortOwner is the VM whose card has the port of that name.
func PortOwner(port string) string {
	name, _, _ := strings.Cut(port, "/")
	return name
}

// macOf is a card's address: the one of the definition, or a locally administered
// one made of the VM's name, which stays the same from start to start.
func macOf(v *bundle.VM, i int) (m ether.MAC, err error) {
	if s := v.NICs[i].MAC; s != "" {
		a, err := net.ParseMAC(s)
		copy(m[:], a)
		return m, err
	}
	return madeMAC(fmt.Sprintf("ringo network card %d of %s", i, v.Name)), nil
}

// madeMAC is a locally administered address, always the same for the same text.
func madeMAC(text string) (m ether.MAC) {
	sum := sha256.Sum256([]byte(text))
	copy(m[:], sum[:])
	m[0] = m[0]&^1 | 2
	return m
}
