package stack

import (
	"net/netip"
	"slices"

	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv4"
	"gvisor.dev/gvisor/pkg/tcpip/stack"

	"ringo/internal/locked"
	"ringo/network/ether"
	"ringo/network/packet"
	"ringo/network/tcp"
)

// LastSharedPort is the highest source port that a stack uses while it shares its addresses with an Interceptor.
const LastSharedPort = 23999

// Interceptor shares the addresses of a stack, as NAT does.
type Interceptor interface {
	// Input gets all arriving frames first, and passes on the ones that are meant for the stack. It returns how many
	// frames were taken, as Send does. stack also has the method HasSocket of nat.Sockets.
	Input(frames []ether.Frame, stack ether.Port) int
}

// intercepted is the port that the network sends to while there is an Interceptor.
type intercepted struct {
	ether.Restarter
	stack ether.Port
	takes ether.Features // the stack's
	by    Interceptor
}

// Features implements ether.Port.
func (p *intercepted) Features() ether.Features { return p.takes }

// Send implements ether.Port.
func (p *intercepted) Send(frames []ether.Frame) int { return p.by.Input(frames, p.stack) }

// HasSocket reports whether a connection or a listener takes the IPv4 packets between two ends.
func (d *demux) HasSocket(protocol uint8, local, remote netip.AddrPort) bool {
	if protocol == packet.ProtocolTCP && d.bulk.HasConn(local, remote) {
		return true
	}
	id := stack.TransportEndpointID{Local: local, Remote: remote}
	return d.netstack.FindTransportEndpoint(ipv4.ProtocolNumber, tcpip.TransportProtocolNumber(protocol), id, nic) != nil
}

// Intercept sets the stack's Interceptor. nil removes it.
func (s *Stack) Intercept(by Interceptor) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interceptor = by
	if !s.closed {
		s.connect()
	}
}

// HighPorts lists the ports above LastSharedPort that are in use. Connections that were opened before Intercept keep
// such ports.
func (s *Stack) HighPorts() (ports []uint16) {
	k := locked.Get(&s.mu, func() *core { return s.core })
	for _, e := range k.RegisteredEndpoints() {
		if e, ok := e.(tcpip.Endpoint); ok {
			if a, err := e.GetLocalAddress(); err == nil && a.Port > LastSharedPort {
				ports = append(ports, a.Port)
			}
		}
	}
	return ports
}

// connect makes the link deliver its frames to the current core. The caller holds the lock.
func (s *Stack) connect() {
	k, last := s.core, uint16(0xFFFF)
	var to ether.Port = &demux{Restarter: k, netstack: k.Stack, bulk: k.bulk, intake: k.intake, counts: &s.counts}
	if s.interceptor != nil {
		to, last = &intercepted{k, to, to.Features(), s.interceptor}, LastSharedPort
	}
	_ = k.SetPortRange(tcp.LastPort+1, last) // it refuses only an empty range
	s.config.Link.Connect(to)
}

// Routing returns the static and the leased addresses, and all routes, including a default route for each gateway.
func (s *Stack) Routing() ([]netip.Prefix, []Route) {
	s.mu.Lock()
	defer s.mu.Unlock()
	routes := slices.Clone(s.settings.routes)
	for _, g := range s.settings.gateways {
		routes = append(routes, Route{To: everywhere(g), Via: g})
	}
	return s.settings.addresses, routes
}
