package nat

import (
	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/packet"
)

// DNSPort is the only port of the gateway that guests can reach, apart from the DHCP port.
const DNSPort = 53

// anyGuest is the MAC address that Local reports for every guest. The router fills in the real address for each frame.
// So the stack's neighbour cache is never stale, and no guest can poison it.
var anyGuest = ether.MAC{2, 0, 0, 0, 0, 1}

// Local returns the link for a TCP/IP stack that has the gateway's MAC and IP address. The stack gets only pings and
// DNS queries, and their sources are checked.
func (in *Inside) Local() ether.Link { return localLink{in} }

// toGateway decides on a packet for the gateway's address.
func (in *Inside) toGateway(pc *packetContext, g *guest, back returnPath) Drop {
	h := &pc.headers
	ping := h.Protocol == conntrack.ProtocolICMP && h.RemotePort == conntrack.Echo && h.Kind == conntrack.Opening
	dns := h.Protocol != conntrack.ProtocolICMP && h.RemotePort == DNSPort && h.Kind != conntrack.Error
	if ping || dns {
		if !g.toLocal.allowsUpTo(localPerSecond, pc.now) {
			return OverRate
		}
		pc.to = in.local
		return passed
	}
	if h.Kind == conntrack.Error { // about an answer that came late
		return passed
	}
	pc.refuse(back, portUnreachable, 0)
	return Forbidden
}

type localLink struct{ in *Inside }

// Features implements ether.Port.
func (l localLink) Features() ether.Features {
	return ether.Features{MTU: l.in.link.port.Features().MTU}
}

// Send implements ether.Port.
func (l localLink) Send(frames []ether.Frame) int {
	r := l.in.router
	pc := r.begin()
	defer r.end(pc)
	for i := range frames {
		if pc.open(&frames[i], conntrack.In, 0) {
			l.decide(pc)
			pc.send(false)
		}
	}
	pc.flush()
	return len(frames)
}

func (l localLink) decide(pc *packetContext) {
	in := l.in
	in.router.mu.Lock()
	defer in.router.mu.Unlock()
	if pc.packet.Type == packet.TypeARP {
		if m, ok := pc.readARP(); ok && m.operation == arpRequest && m.target != in.gateway && in.local != nil {
			pc.sendARP(in.local, m.mac, arp{arpReply, anyGuest, m.target, m.sender})
		}
	} else if pc.isPlain() {
		if g := in.guestAt(addrAt(pc.packet.Head[atDestination:])); g != nil {
			pc.forward(&in.link, g.MAC)
		}
	}
}

// Connect implements ether.Link. It does not wait for frames that are on their way to the last receiver.
func (l localLink) Connect(to ether.Port) {
	l.in.router.mu.Lock()
	defer l.in.router.mu.Unlock()
	l.in.local = nil
	if to != nil {
		l.in.local = &link{port: to, mac: anyGuest}
	}
}

// Up implements ether.Link.
func (localLink) Up() bool { return true }

// OnChange implements ether.Link.
func (localLink) OnChange(func()) {}

// Close implements ether.Link.
func (localLink) Close() error { return nil }
