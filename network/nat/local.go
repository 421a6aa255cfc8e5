package nat

import (
	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/packet"
)

// DNSPort is the only one that guests reach at the gateway, besides DHCP's.
const DNSPort = 53

// anyGuest is what Local says that every guest's MAC address is. The real one is filled in for each frame,
// so the stack's neighbour cache is never stale, and no guest can poison it.
var anyGuest = ether.MAC{2, 0, 0, 0, 0, 1}

// Local is the link for a TCP/IP stack with the gateway's MAC and IP address. That gets pings and DNS, from
// checked sources.
func (in *Inside) Local() ether.Link { return localLink{in} }

// toGateway decides on a packet for the gateway's address.
func (in *Inside) toGateway(w *work, g *guest, back sender) Drop {
	h := &w.headers
	ping := h.Protocol == conntrack.ProtocolICMP && h.RemotePort == conntrack.Echo && h.Kind == conntrack.Opening
	dns := h.Protocol != conntrack.ProtocolICMP && h.RemotePort == DNSPort && h.Kind != conntrack.Error
	if ping || dns {
		if !g.toLocal.allowsUpTo(localPerSecond, w.now) {
			return OverRate
		}
		w.to = in.local
		return passed
	}
	if h.Kind == conntrack.Error { // about an answer that came late
		return passed
	}
	w.refuse(back, portUnreachable, 0)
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
	w := r.begin()
	defer r.end(w)
	for i := range frames {
		if w.open(&frames[i], conntrack.In, 0) {
			l.decide(w)
			w.send(false)
		}
	}
	w.flush()
	return len(frames)
}

func (l localLink) decide(w *work) {
	in := l.in
	in.router.mu.Lock()
	defer in.router.mu.Unlock()
	if w.packet.Type == packet.TypeARP {
		if m, ok := w.readARP(); ok && m.operation == arpRequest && m.target != in.gateway && in.local != nil {
			w.sendARP(in.local, m.mac, arp{arpReply, anyGuest, m.target, m.sender})
		}
	} else if w.isPlain() {
		if g := in.holder(addrAt(w.packet.Head[atDestination:])); g != nil {
			w.forward(&in.link, g.MAC)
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
