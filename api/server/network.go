package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	vswitch "ringo/network/switch"
)

func (s *Server) networkRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/nics", "list-nics", "List the machine's network cards"),
		func(context.Context, *nothing) (*body[[]v1.NIC], error) { return list(s.nics()), nil })
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/networks", "list-networks", "List the networks and who is plugged into them"),
		func(context.Context, *nothing) (*body[[]v1.Network], error) { return list(s.networks()), nil })
}

func (s *Server) nics() (all []v1.NIC) {
	users := map[string]string{}
	for _, n := range s.cfg.Node.Networks.List() {
		for _, u := range n.Uplinks {
			users[u] = n.Name
		}
	}
	for _, c := range s.cfg.Node.Networks.NICs() {
		x := v1.NIC{Name: c.Name, MAC: c.MAC.String(), Up: c.Up(), Driver: c.Driver, Network: users[c.Name]}
		for _, o := range s.cfg.Node.Networks.Neighbours(c.Name) {
			y := v1.Neighbour{Name: o.Name, Chassis: o.Chassis, Port: o.Port, PortText: o.PortText, About: o.Description, VLAN: int(o.VLAN)}
			for _, a := range o.Addresses {
				y.Addresses = append(y.Addresses, a.String())
			}
			x.Neighbours = append(x.Neighbours, y)
		}
		all = append(all, x)
	}
	return all
}

func (s *Server) networks() (all []v1.Network) {
	for _, n := range s.cfg.Node.Networks.List() {
		x := v1.Network{Name: n.Name, MTU: n.MTU, Uplinks: append([]string{}, n.Uplinks...), Outside: traffic(n.UplinkStats()), Ports: []v1.Port{}}
		for _, a := range n.Addresses() {
			x.Addresses = append(x.Addresses, a.String())
		}
		for _, p := range n.Ports() {
			x.Ports = append(x.Ports, v1.Port{Name: p.Name(), Up: p.Up(), Traffic: traffic(p.Stats())})
		}
		all = append(all, x)
	}
	return all
}

func traffic(s vswitch.Stats) v1.Traffic {
	return v1.Traffic{
		Sent: s.Sent.Frames, BytesSent: s.Sent.Bytes, Received: s.Received.Frames, BytesReceived: s.Received.Bytes,
		Dropped: s.Sent.Dropped() + s.Received.Dropped(),
	}
}
