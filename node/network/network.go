package network

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/lacp"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
	"ringo/node/errdefs"
)

// NIC is a NIC of the host.
type NIC struct {
	Name   string // eth0, eth1, ... in the order of the PCI bus, or as the node remembers it
	Driver string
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

// Network is a switch with its definition.
type Network struct {
	*vswitch.Switch
	Name    string
	MTU     int
	Uplinks []string // by their Name, the preferred one first

	def    bundle.Network
	stack  *stack.Stack // the node's own; nil if it has no address here
	ownVia *Network     // has the node's own port in the place of this one; see replaceMissingNICs
	links  []*uplink    // in the order of Uplinks
	lacp   *lacp.Group  // nil for active-backup
	made   time.Time

	problems  atomic.Pointer[[]string]
	suspected []string // what the last CheckBonds found; only that uses this and warned
	warned    bool
}

// newNetworks makes switches beside the existing ones. An uplink that is missing or that another
// network has is an error, and the network goes on without it.
func newNetworks(list []bundle.Network, nics []NIC, others []*Network) ([]*Network, error) {
	var all []*Network
	var errs []error
	taken := map[string]string{}
	for _, o := range others {
		for _, name := range o.Uplinks {
			taken[name] = o.Name
		}
	}
	for _, d := range list {
		s, err := vswitch.New(vswitch.Config{MTU: d.MTU, Aggregate: d.Bond.Mode == bundle.BondLACP, Hash: hashLayers[d.Bond.Complete().Hash]})
		if err != nil {
			errs = append(errs, fmt.Errorf("network %s: %w", d.Name, err))
			continue
		}
		n := &Network{Switch: s, Name: d.Name, MTU: d.MTU, def: d, made: time.Now()}
		for _, name := range d.Uplinks {
			nic, err := findNIC(nics, name)
			if err == nil && taken[nic.Name] != "" {
				err = fmt.Errorf("%w: network %s has %s", errdefs.ErrInUse, taken[nic.Name], nic.Name)
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("network %s goes on without the uplink %s: %w", d.Name, name, err))
				continue
			}
			taken[nic.Name] = d.Name
			n.addUplink(nic)
		}
		all = append(all, n)
	}
	return all, errors.Join(errs...)
}

func (w *Network) addUplink(nic *NIC) {
	w.Uplinks = append(w.Uplinks, nic.Name)
	w.links = append(w.links, &uplink{Uplink: w.AddUplink(nic.Link), nic: nic})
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
