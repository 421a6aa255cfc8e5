package network

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/node/errdefs"
)

// NIC is a NIC of the host.
type NIC struct {
	Name   string // eth0, eth1, ... in the order of the PCI bus, or as the node remembers it
	Driver string
	PCI    string // its address
	MAC    ether.MAC
	ether.Link
}

// Queues counts the frames of each of the NIC's queues, if it has any.
func (n *NIC) Queues() []ether.QueueStats {
	if m, ok := n.Link.(ether.Multiqueue); ok {
		return m.Queues()
	}
	return nil
}

// Speed returns the speed of the NIC's link in Mbit/s; 0 if its driver does not know it.
func (n *NIC) Speed() int {
	if r, ok := n.Link.(ether.Rated); ok {
		return r.Speed()
	}
	return 0
}

// Network is a switch with its definition, or a VLAN of another network's switch. A change of the
// definition makes another Network, with the same Switch.
type Network struct {
	*vswitch.Switch
	Name    string
	MTU     int
	Uplinks []string // its own, by their Name, the preferred one first

	def    bundle.Network
	group  string   // of its ports on the switch; unlike Name it never changes
	parent *Network // whose switch and uplinks it shares; nil if it has its own
	// linkMTU is the largest MTU of the networks on its switch.
	linkMTU int
	nics    []*NIC   // in the order of Uplinks
	own     *own     // nil if the node has no address here
	ownVia  *Network // carries the node's own port instead of this network; see replaceMissingNICs
	bonded

	gateway atomic.Pointer[gateway] // nil without NAT

	problems  atomic.Pointer[[]string]
	suspected []string // what the last CheckBonds found; only that uses this and warned
	warned    bool
}

func switchConfig(w *Network) vswitch.Config {
	b := w.def.Bond.Complete()
	return vswitch.Config{MTU: w.linkMTU, Aggregate: b.Mode == bundle.BondLACP, Static: b.Mode == bundle.BondStatic, Hash: hashLayers[b.Hash]}
}

// Ports lists the switch's ports that are in this network.
func (w *Network) Ports() []*vswitch.Port {
	return slices.DeleteFunc(w.Switch.Ports(), func(p *vswitch.Port) bool { return cmp.Or(p.Group(), w.Carrier().group) != w.group })
}

// UplinkStats returns the counters of the network's own uplinks.
func (w *Network) UplinkStats() vswitch.Stats {
	if w.parent != nil {
		return vswitch.Stats{}
	}
	return w.Switch.UplinkStats()
}

// Definition returns the network's entry in ringo.yaml. It must not be changed.
func (w *Network) Definition() *bundle.Network { return &w.def }

// newNetworks resolves the networks' NICs or parents, but creates no switches. A network whose uplinks are spelled as
// in last keeps its NICs. An uplink that is missing or belongs to another network is reported as an error, and the
// network works without it.
func newNetworks(list []bundle.Network, nics []NIC, last []*Network) ([]*Network, error) {
	all := make([]*Network, len(list))
	var errs []error
	taken := map[string]string{}
	take := func(w *Network, nic *NIC) {
		taken[nic.Name] = w.Name
		w.addNIC(nic)
	}
	kept := map[*Network]bool{}
	for i, d := range list {
		all[i] = &Network{Name: d.Name, MTU: d.MTU, linkMTU: d.MTU, def: d}
		if old := predecessor(last, &d); old != nil && slices.Equal(old.def.Uplinks, d.Uplinks) {
			kept[all[i]], all[i].ownVia = true, old.ownVia
			for _, nic := range old.nics {
				take(all[i], nic)
			}
		}
	}
	for i, w := range all {
		if w.parent = holderOfUplinks(all[:i], w, nics); w.parent != nil {
			continue
		}
		for _, name := range w.def.Uplinks {
			nic, err := findNIC(nics, name)
			if err == nil && taken[nic.Name] != "" {
				err = fmt.Errorf("%w: network %s has %s", errdefs.ErrInUse, taken[nic.Name], nic.Name)
			}
			if err == nil {
				take(w, nic)
			} else if !kept[w] { // else it has the NIC, or that was said before
				errs = append(errs, fmt.Errorf("network %s goes on without the uplink %s: %w", w.Name, name, err))
			}
		}
	}
	linkParents(all)
	assignGroups(all, last)
	return all, errors.Join(errs...)
}

func (w *Network) addNIC(nic *NIC) {
	w.Uplinks, w.nics = append(w.Uplinks, nic.Name), append(w.nics, nic)
}

// byName finds a network in a list by its present or a former name, or gives nil.
func byName(list []*Network, name string) *Network {
	if i := slices.IndexFunc(list, func(w *Network) bool { return w.def.IsCalled(name) }); i >= 0 {
		return list[i]
	}
	return nil
}

// findNIC finds a NIC by its name or its MAC address.
func findNIC(nics []NIC, name string) (*NIC, error) {
	mac, _ := net.ParseMAC(name) // nil for a name
	var found *NIC
	var names []string
	for i := range nics {
		c := &nics[i]
		names = append(names, fmt.Sprintf("%s (%s)", c.Name, c.MAC))
		if c.Name != name && !bytes.Equal(c.MAC[:], mac) {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("%w: the address is ambiguous: %s and %s both have it", errdefs.ErrNoDevice, found.Name, c.Name)
		}
		found = c
	}
	if found != nil {
		return found, nil
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%w: no driver has found a NIC in this machine", errdefs.ErrNoDevice)
	}
	return nil, fmt.Errorf("%w; there are %s", errdefs.ErrNoDevice, strings.Join(names, ", "))
}
