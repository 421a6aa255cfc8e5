package nat

import (
	"cmp"
	"math/rand/v2"
	"slices"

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
	r, o, h := in.router, in.via, &pc.headers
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
	mac, ok := o.resolve(pc, in, g, route.own, cmp.Or(route.via, to))
	if !ok {
		return passed // resolve holds the packet, or has counted the drop
	}
	switch {
	case id == conntrack.None:
		if id = in.open(h, g, route.own); id == conntrack.None {
			return TableFull
		}
	case h.Kind == conntrack.LaterFragment:
		first := r.table.Translated(id) // see renumber
		pc.setID(first.LocalPort)
		setAddress(pc.packet.Head[atIP:], source, addrOf(first.Local))
		pc.countHop()
		pc.forward(&o.link, mac)
		return passed
	case h.Kind != conntrack.Error:
		r.table.Update(id, h, r.now)
	}
	translated := r.table.Translated(id)
	pc.translate(source, translated, min(in.link.mtu, o.link.mtu))
	if h.Fragment || pc.packet.Largest() > o.link.mtu {
		if !r.renumber(pc, g, translated.Local) {
			return TableFull
		}
	}
	pc.countHop()
	pc.forward(&o.link, mac)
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

// portTries is how many random source ports open tries. At least a fifth of all ports are free, so that is plenty.
const portTries = 128

// open adds a connection that a guest opens. It keeps the guest's source port if it can, which helps NAT traversal.
func (in *Inside) open(h *conntrack.Headers, g *guest, own addr) conntrack.ID {
	r, o := in.router, in.via
	translated := h.Tuple
	translated.Local, translated.VLAN = own.key(), o.id
	for try := 0; translated.LocalPort < FirstPort || !in.mayUse(&translated, &h.Tuple); try++ {
		if try == portTries {
			return conntrack.None
		}
		translated.LocalPort = uint16(FirstPort + rand.Uint32N(1<<16-FirstPort))
	}
	id := r.table.Add(h, g.share, r.now)
	if id != conntrack.None {
		r.table.Conn(id).Generation = g.generation
		r.table.SetTranslated(id, &translated)
	}
	return id
}

// mayUse reports whether the connection k may use a translated tuple. The tuple must be unused. Its port must not be
// the node's own, nor be forwarded to anything but the local end of k.
func (in *Inside) mayUse(translated, k *conntrack.Tuple) bool {
	if _, ofNode := slices.BinarySearch(in.via.reserved, translated.LocalPort); ofNode {
		return false
	}
	if other, f := in.via.forwardOf(translated); f != nil && (f.To != k.LocalPort || other.target(&f.Forward) != addrOf(k.Local)) {
		return false
	}
	return in.router.table.FindTranslated(translated, in.router.now) == conntrack.None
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
