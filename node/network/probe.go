package network

import (
	"context"
	"fmt"
	"sync/atomic"

	"ringo/network/probe"
	vswitch "ringo/network/switch"
)

// Find returns a network by its name, or nil.
func (m *Manager) Find(name string) *Network { return byName(m.List(), name) }

// Stack is the node's TCP/IP on the network; nil if it has no address there.
func (w *Network) Stack() Host {
	if w.own == nil {
		return nil
	}
	return w.own.Host
}

// HasLink reports whether one of the uplinks that carry the network has a link.
func (w *Network) HasLink() bool {
	c := w.Carrier()
	return c.ownVia != nil || len(c.links) > 0 && !c.linkless()
}

// beaconPorts numbers the ports of beacons, so that concurrent checks get different ones.
var beaconPorts atomic.Uint32

// Beacon runs a test of the VLAN of a network's guests until ctx ends, on a port like theirs. It fills in b's MAC
// and MTU.
func (w *Network) Beacon(ctx context.Context, b probe.Beacon) (map[string]probe.Heard, error) {
	b.MAC, b.MTU = randomMAC(), w.MTU
	p, err := w.Add(vswitch.PortConfig{
		Name: fmt.Sprint("cluster check/", beaconPorts.Add(1)), Group: w.Name, MAC: b.MAC, MTU: w.MTU, VLAN: uint16(w.GuestVLAN()),
	})
	if err != nil {
		return nil, err
	}
	heard := b.Run(ctx, p)
	return heard, p.Close()
}
