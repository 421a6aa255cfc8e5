package network

import (
	"context"
	"net"
	"net/netip"

	"ringo/network/dhcp"
	"ringo/network/ether"
	"ringo/network/stack"
)

// Host is the node's TCP/IP on one network. stack.Stack implements it, and describes the methods.
//
// It is an interface to keep netstack's types out of this package's export data. Otherwise the compiler reads them
// for each package that uses the node.
type Host interface {
	MAC() ether.MAC
	Addresses() []netip.Prefix
	Gateways() []netip.Addr
	DNS() []netip.Addr
	NTP() []netip.Addr
	Lease() *dhcp.SavedLease
	SetStatic(addresses []netip.Prefix, gateways, dns []netip.Addr, routes ...stack.Route) error

	Route(to netip.Addr) (local, nextHop netip.Addr, ok bool)
	Routing() ([]netip.Prefix, []stack.Route)

	Lookup(ctx context.Context, host string) ([]netip.Addr, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
	Listen(port uint16) (net.Listener, error)
	ListenPacket(port uint16) (net.PacketConn, error)
	HighPorts() []uint16

	Emit(frame []byte)
	Watch(see func(frame []byte)) (stop func())
	Intercept(by stack.Interceptor)

	Stats() stack.Stats
	Close() error
}
