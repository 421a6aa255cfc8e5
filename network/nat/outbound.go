package nat

import (
	"cmp"

	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/packet"
)

// Features implements ether.Port.
func (in *Inside) Features() ether.Features { return in.link.Features() }

// Send implements ether.Port. It receives the frames of guests.
func (in *Inside) Send(frames []ether.Frame) int {
	pc := in.router.begin()
	defer in.router.end(pc)
	for i := range frames {
		if pc.open(&frames[i], conntrack.Out, 0) {
			in.decide(pc)
			pc.send(i == len(frames)-1)
		}
	}
	pc.flush()
	return len(frames)
}

func (in *Inside) decide(pc *packetContext) {
	r := in.router
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now = max(r.now, pc.now)
	switch pc.packet.Type {
	case packet.TypeIPv4:
		in.drops[in.fromGuest(pc)]++
	case packet.TypeARP:
		in.answerARP(pc)
	}
}

// answerARP notes the sender's address, and answers for the gateway.
func (in *Inside) answerARP(pc *packetContext) {
	m, ok := pc.readARP()
	if !ok {
		return
	}
	in.claim(m.mac, m.sender, true)
	if m.operation == arpRequest && m.target == in.gateway {
		pc.sendARP(&in.link, m.mac, arp{arpReply, in.link.mac, in.gateway, m.sender})
	}
}

// fromGuest decides on an IPv4 packet.
func (in *Inside) fromGuest(pc *packetContext) Drop {
	h, p := &pc.headers, &pc.packet
	unicast := p.Destination() == in.link.mac
	if !pc.isPlain() {
		if unicast {
			return Invalid
		}
		return passed
	}
	from, to := addrAt(p.Head[atSource:]), addrAt(p.Head[atDestination:])
	if h.RemotePort == dhcpPort && h.Protocol == packet.ProtocolUDP && h.Kind == conntrack.Data && (to == in.gateway || !unicast) {
		in.serveDHCP(pc)
		return passed
	}
	if !unicast { // a broadcast or a frame for another guest
		return passed
	}
	g := in.guestAt(from)
	if g == nil || g.MAC != p.Source() {
		if g = in.claim(p.Source(), from, false); g == nil {
			return Spoofed
		}
	}
	g.use(from, pc.now)
	back := returnPath{&in.link, in.gateway, &g.limiter}
	if to == in.gateway {
		return in.toGateway(pc, g, back)
	}
	return in.translateOutbound(pc, g, back, to)
}

// translateOutbound routes a guest's packet to the outside, and translates its source.
func (in *Inside) translateOutbound(pc *packetContext, g *guest, back returnPath, to addr) Drop {
	o := in.via
	route := o.routeTo(to)
	if route == nil {
		pc.refuse(back, netUnreachable, 0)
		return NoRoute
	}
	id, why := in.findOutbound(pc, g, back)
	if why == passed {
		why = pc.checkHop(back, &o.link)
	}
	if why != passed {
		return why
	}
	if o.owns(to) {
		return in.hairpin(pc, g, back, id)
	}
	mac, ok := o.resolve(pc, in, g, route.own, cmp.Or(route.via, to))
	if !ok {
		return passed // resolve holds the packet, or has counted the drop
	}
	if why := in.translateSource(pc, g, id, route.own); why != passed {
		return why
	}
	pc.countHop()
	pc.forward(&o.link, mac)
	return passed
}

// translateSource gives a guest's packet the node's address own, or the one that its connection has. id is the result
// of findOutbound.
func (in *Inside) translateSource(pc *packetContext, g *guest, id conntrack.ID, own addr) Drop {
	r, o, h := in.router, in.via, &pc.headers
	switch {
	case id == conntrack.None:
		if id = in.open(h, g, own); id == conntrack.None {
			return TableFull
		}
	case h.Kind == conntrack.LaterFragment:
		first := r.table.Translated(id) // see renumber
		pc.setID(first.LocalPort)
		setAddress(pc.ipHeader(), source, addrOf(first.Local))
		return passed
	case h.Kind != conntrack.Error:
		r.table.Update(id, h, r.now)
	}
	translated := r.table.Translated(id)
	r.mappings.note(translated, id)
	pc.translate(source, translated, min(in.link.mtu, o.link.mtu))
	if h.Fragment || pc.packet.Largest() > o.link.mtu {
		if !r.renumber(pc, g, translated.Local) {
			return TableFull
		}
	}
	return passed
}

// hairpin passes a guest's packet for the node's own address on to a guest, as if it had left and come back
// (RFC 4787, REQ-9). So each end has an entry, and sees the other at the node's address. The packet never reaches the
// node's stack.
func (in *Inside) hairpin(pc *packetContext, g *guest, back returnPath, id conntrack.ID) Drop {
	o, h := in.via, &pc.headers
	if id == conntrack.None {
		other, f := o.forwardOf(h.Protocol, h.RemotePort) // allows has found it
		if to := other.target(&f.Forward); to == 0 || other.guestAt(to) != nil && !other.guestAt(to).Running {
			pc.refuse(back, portUnreachable, 0)
			return Unresolved
		}
	}
	if why := in.translateSource(pc, g, id, addrOf(h.Remote)); why != passed {
		return why
	}
	h.Parse(&pc.packet, conntrack.In, o.id)
	if !o.toGuest(pc, origin{hairpin: true}) {
		return NoConnection
	}
	return passed
}

// findOutbound returns the entry of a packet's connection, or of its datagram if it is a later fragment. It returns
// None and passed if the packet may open a new connection.
func (in *Inside) findOutbound(pc *packetContext, g *guest, back returnPath) (conntrack.ID, Drop) {
	r, h := in.router, &pc.headers
	t := r.table
	if h.Kind == conntrack.LaterFragment {
		if id := t.FindDatagram(h, r.now); id != conntrack.None {
			return id, passed
		}
		return conntrack.None, NoConnection
	}
	if h.Kind == conntrack.Untracked || h.Protocol != packet.ProtocolTCP && h.Protocol != packet.ProtocolUDP && h.Protocol != conntrack.ProtocolICMP {
		pc.refuse(back, protocolUnreachable, 0)
		return conntrack.None, Invalid
	}
	id := t.Find(&h.Tuple, r.now)
	if id != conntrack.None {
		if c := t.Conn(id); c.Generation == g.generation && (h.Kind != conntrack.Opening || !c.Ended()) {
			return id, passed
		}
	}
	if h.Kind == conntrack.Answer || h.Kind == conntrack.Error {
		return conntrack.None, NoConnection
	}
	if !in.allows(&h.Tuple) {
		pc.refuse(back, prohibited, 0)
		return conntrack.None, Forbidden
	}
	if id != conntrack.None { // it has ended, or belonged to an earlier user of the address
		t.Remove(id)
	}
	return conntrack.None, passed
}

// open adds a connection that a guest opens.
func (in *Inside) open(h *conntrack.Headers, g *guest, own addr) conntrack.ID {
	r := in.router
	translated := h.Tuple
	translated.Local, translated.VLAN = own.key(), in.via.id
	if !in.mapPort(&translated, &h.Tuple) {
		return conntrack.None
	}
	id := r.table.Add(h, g.share, r.now)
	if id != conntrack.None {
		r.table.Conn(id).Generation = g.generation
		r.table.SetTranslated(id, &translated)
	}
	return id
}

// renumber gives a new IP identification to a datagram that leaves in fragments, since two guests may have chosen the
// same one. If later fragments will follow, it adds an entry for them. The translated tuple of that entry has the new
// source address, and the new identification as its local port. It reports false if the table is full.
func (r *Router) renumber(pc *packetContext, g *guest, own conntrack.Addr) bool {
	r.ipID++
	pc.setID(r.ipID)
	if !pc.headers.Fragment {
		return true
	}
	id := r.table.AddDatagram(&pc.headers, g.share, r.now)
	if id == conntrack.None {
		return false
	}
	translated := *r.table.Tuple(id)
	translated.Local, translated.LocalPort = own, r.ipID
	r.table.SetTranslated(id, &translated)
	return true
}
