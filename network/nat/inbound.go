package nat

import (
	"net/netip"
	"slices"

	"ringo/internal/locked"
	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/packet"
)

// FirstOwnPort is the lowest source port of the node's own connections. No forward may use a port between FirstOwnPort
// and FirstPort.
const FirstOwnPort = 10000

// Sockets may be implemented by the host of Input. Its sockets then come before the forwards.
type Sockets interface {
	// HasSocket reports whether a connection or a listener takes the packets between two ends. It must not send.
	HasSocket(protocol uint8, local, remote netip.AddrPort) bool
}

// origin says where a packet for the node's address comes from.
type origin struct {
	hairpin bool       // from a guest
	host    ether.Port // the node's stack; nil with hairpin
}

// isForSocket reports whether the node itself takes a packet.
func (from origin) isForSocket(k *conntrack.Tuple) bool {
	sockets, ok := from.host.(Sockets)
	if !ok {
		return false
	}
	local := netip.AddrPortFrom(k.Local.IP(false), k.LocalPort)
	return sockets.HasSocket(k.Protocol, local, netip.AddrPortFrom(k.Remote.IP(false), k.RemotePort))
}

// Input receives all frames for the node's port. It routes the frames that are for guests, and passes the others on to
// host.
func (o *Outside) Input(frames []ether.Frame, host ether.Port) (taken int) {
	first := 0
	for first < len(frames) && o.isForNode(&frames[first]) {
		first++
	}
	if first == len(frames) {
		return host.Send(frames)
	}
	pc := o.router.begin()
	defer o.router.end(pc)
	rest := 0 // the first frame that is neither routed nor passed on yet
	for i := first; i < len(frames); i++ {
		if f := &frames[i]; i > first && o.isForNode(f) || !pc.open(f, conntrack.In, o.id) {
			continue
		}
		if pc.packet.Type == packet.TypeARP {
			o.readARP(pc)
		} else if o.decide(pc, host) {
			pc.send(i == len(frames)-1)
			if rest < i {
				taken += host.Send(frames[rest:i])
			}
			taken, rest = taken+1, i+1
		}
	}
	pc.flush()
	if rest < len(frames) {
		taken += host.Send(frames[rest:])
	}
	return taken
}

// isForNode recognizes most of the node's own traffic by its port alone, so that storage and heartbeats do not wait for
// the router's lock.
func (o *Outside) isForNode(f *ether.Frame) bool {
	if len(f.Pieces) == 0 || len(f.Pieces[0]) < atTransport+4 {
		return false
	}
	b := f.Pieces[0]
	if be.Uint16(b[12:]) != packet.TypeIPv4 {
		return be.Uint16(b[12:]) != packet.TypeARP
	}
	to := Service{uint16(b[atProtocol]), be.Uint16(b[atTransport+2:])}
	if to.Port >= FirstPort || to.Protocol != packet.ProtocolTCP && to.Protocol != packet.ProtocolUDP || be.Uint16(b[atFragment:])&^dontFragment != 0 {
		return false
	}
	return to.Port >= FirstOwnPort || slices.Contains(*o.listening.Load(), to)
}

func (o *Outside) readARP(pc *packetContext) {
	m, ok := pc.readARP()
	if !ok {
		return
	}
	awaited := locked.Get(&o.router.mu, func() bool { return o.learn(m, pc.now) })
	if awaited {
		o.release(m.sender)
	}
}

// decide reports whether a packet is meant for a guest. If so, it has either forwarded or dropped the packet.
func (o *Outside) decide(pc *packetContext, host ether.Port) bool {
	if !pc.isPlain() || pc.packet.Destination() != o.link.mac || pc.headers.Kind == conntrack.Untracked {
		return false
	}
	r := o.router
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now = max(r.now, pc.now)
	return o.toGuest(pc, origin{host: host})
}

// toGuest does the work of decide. The lock is held.
func (o *Outside) toGuest(pc *packetContext, from origin) bool {
	r, h := o.router, &pc.headers
	back := returnPath{&o.link, addrAt(pc.packet.Head[atDestination:]), &o.limiter}
	if from.hairpin { // an error would have to be translated back
		back = returnPath{}
	}
	if h.Kind == conntrack.LaterFragment {
		return o.laterFragment(pc, back)
	}
	if id := r.table.FindTranslated(&h.Tuple, r.now); id != conntrack.None {
		to, c := addrOf(r.table.Tuple(id).Local), r.table.Conn(id)
		in := insideOf(r.insides, to) // never nil: sweep removes the connections of a closed network
		if g := in.guestAt(to); g != nil && g.generation == c.Generation && (h.Kind != conntrack.Opening || !c.Ended()) {
			if h.Kind != conntrack.Error {
				r.table.Update(id, h, r.now)
			}
			in.drops[o.translateInbound(pc, back, in, g, id)]++
			return true
		}
		r.table.Remove(id)
	}
	in, f := o.forwardOf(h.Protocol, h.LocalPort)
	if f == nil || !o.owns(addrOf(h.Local)) || from.isForSocket(&h.Tuple) {
		return false
	}
	if client := addrOf(h.Remote); !client.isUnicast() || o.owns(client) != from.hairpin || insideOf(r.insides, client) != nil {
		in.drops[Spoofed]++
		return true
	}
	in.drops[o.openForwarded(pc, back, in, f)]++
	return true
}

// forwardOf finds the forward for a port of the node, and the network to which it leads.
func (o *Outside) forwardOf(protocol uint8, port uint16) (*Inside, *forward) {
	for _, in := range o.router.insides {
		if in.via == o && len(in.forwards) > 0 {
			if f := in.forwards[Service{uint16(protocol), port}]; f != nil {
				return in, f
			}
		}
	}
	return nil, nil
}

// openForwarded opens a connection from outside through a forward, and translates its first packet.
func (o *Outside) openForwarded(pc *packetContext, back returnPath, in *Inside, f *forward) Drop {
	r, h := o.router, pc.headers
	t, to := r.table, in.target(&f.Forward)
	if h.Kind != conntrack.Opening && (h.Kind != conntrack.Data || h.Protocol == packet.ProtocolTCP) {
		return NoConnection
	}
	g := in.guestAt(to)
	if g == nil && to != 0 { // a guest with a static address may not have sent anything yet
		if o.limiter.allows(pc.now) {
			pc.ask(&in.link, in.gateway, to)
		}
		return Unresolved
	}
	if g == nil || !g.Running {
		pc.refuse(back, portUnreachable, 0)
		return Unresolved
	}
	h.Local, h.LocalPort, h.VLAN = to.key(), f.guestPort(h.LocalPort), 0
	if id := t.Find(&h.Tuple, r.now); id != conntrack.None { // the same peer reaches this guest port through another port of the node
		if c := t.Conn(id); h.Protocol == packet.ProtocolTCP && !c.Ended() && c.Generation == g.generation {
			return NoConnection
		}
		t.Remove(id)
	}
	id := t.Add(&h, guestShares+g.share, r.now)
	if id == conntrack.None {
		return TableFull
	}
	t.Conn(id).Generation = g.generation
	t.SetTranslated(id, &pc.headers.Tuple)
	f.accepted++
	return o.translateInbound(pc, back, in, g, id)
}

// translateInbound translates the destination of a packet from outside, and forwards it to its guest. For a first
// fragment it adds an entry for the later fragments, whose translated tuple has the guest's address.
func (o *Outside) translateInbound(pc *packetContext, back returnPath, in *Inside, g *guest, id conntrack.ID) Drop {
	if why := pc.checkHop(back, &in.link); why != passed {
		return why
	}
	r := o.router
	k := r.table.Tuple(id)
	pc.translate(destination, k, min(in.link.mtu, o.link.mtu))
	to := addrOf(k.Local)
	if pc.headers.Fragment {
		if id = r.table.AddDatagram(&pc.headers, guestShares+g.share, r.now); id == conntrack.None {
			return TableFull
		}
		translated := *r.table.Tuple(id)
		translated.Local = to.key()
		r.table.SetTranslated(id, &translated)
	}
	pc.countHop()
	pc.forward(&in.link, g.MAC)
	return passed
}

// laterFragment forwards a fragment to the guest that has got the first fragment of its datagram. It reports false if
// no guest has.
func (o *Outside) laterFragment(pc *packetContext, back returnPath) bool {
	r := o.router
	id := r.table.FindDatagram(&pc.headers, r.now)
	if id == conntrack.None {
		return false
	}
	to := addrOf(r.table.Translated(id).Local)
	in := insideOf(r.insides, to)
	if in == nil || in.guestAt(to) == nil {
		return false
	}
	why := pc.checkHop(back, &in.link)
	in.drops[why]++
	if why == passed {
		setAddress(pc.ipHeader(), destination, to)
		pc.countHop()
		pc.forward(&in.link, in.guestAt(to).MAC)
	}
	return true
}
