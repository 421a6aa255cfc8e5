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

// Send takes the frames of guests.
func (in *Inside) Send(frames []ether.Frame) int {
	w := in.router.begin()
	defer in.router.end(w)
	for i := range frames {
		if w.open(&frames[i], conntrack.Out, 0) {
			in.decide(w)
			w.send(i == len(frames)-1)
		}
	}
	w.flush()
	return len(frames)
}

func (in *Inside) decide(w *work) {
	r := in.router
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now = max(r.now, w.now)
	switch w.packet.Type {
	case packet.TypeIPv4:
		in.drops[in.fromGuest(w)]++
	case packet.TypeARP:
		in.answerARP(w)
	}
}

// answerARP notes the sender's address, and answers for the gateway.
func (in *Inside) answerARP(w *work) {
	m, ok := w.readARP()
	if !ok {
		return
	}
	in.claim(m.mac, m.sender, true)
	if m.operation == arpRequest && m.target == in.gateway {
		w.sendARP(&in.link, m.mac, arp{arpReply, in.link.mac, in.gateway, m.sender})
	}
}

// fromGuest decides on an IPv4 packet.
func (in *Inside) fromGuest(w *work) Drop {
	h, p := &w.headers, &w.packet
	unicast := p.Destination() == in.link.mac
	if !w.isPlain() {
		if unicast {
			return Invalid
		}
		return passed
	}
	from, to := addrAt(p.Head[atSource:]), addrAt(p.Head[atDestination:])
	if h.RemotePort == dhcpPort && h.Protocol == packet.ProtocolUDP && h.Kind == conntrack.Data && (to == in.gateway || !unicast) {
		in.serveDHCP(w)
		return passed
	}
	if !unicast { // it is for the other guests
		return passed
	}
	g := in.holder(from)
	if g == nil || g.MAC != p.Source() {
		if g = in.claim(p.Source(), from, false); g == nil {
			return Spoofed
		}
	}
	g.use(from, w.now)
	back := sender{&in.link, in.gateway, &g.limiter}
	if to == in.gateway {
		return in.toGateway(w, g, back)
	}
	return in.leave(w, g, back, to)
}

// leave translates a packet for the outside.
func (in *Inside) leave(w *work, g *guest, back sender, to addr) Drop {
	r, o, h := in.router, in.via, &w.headers
	route := o.routeTo(to)
	if route == nil {
		w.refuse(back, netUnreachable, 0)
		return NoRoute
	}
	id, why := in.findOutbound(w, g, back)
	if why == passed {
		why = w.checkHop(back, &o.link)
	}
	if why != passed {
		return why
	}
	mac, ok := o.resolve(w, in, g, route.own, cmp.Or(route.via, to))
	if !ok {
		return passed // resolve counts it unless it waits
	}
	switch {
	case id == conntrack.None:
		if id = in.open(h, g, route.own); id == conntrack.None {
			return TableFull
		}
	case h.Kind == conntrack.LaterFragment:
		w.setID(uint16(r.table.Conn(id).Mark))
		setAddress(w.packet.Head[atIP:], source, addrOf(r.table.Alias(id).Local))
		w.countHop()
		w.forward(&o.link, mac)
		return passed
	case h.Kind != conntrack.Error:
		r.table.Update(id, h, r.now)
	}
	alias := r.table.Alias(id)
	w.translate(source, alias, min(in.link.mtu, o.link.mtu))
	if h.Fragment || w.packet.Largest() > o.link.mtu {
		if !r.renumber(w, g, alias.Local) {
			return TableFull
		}
	}
	w.countHop()
	w.forward(&o.link, mac)
	return passed
}

// findOutbound returns the entry of a packet's connection or datagram, or None if it may open a connection.
func (in *Inside) findOutbound(w *work, g *guest, back sender) (conntrack.ID, Drop) {
	r, h := in.router, &w.headers
	t := r.table
	if h.Kind == conntrack.LaterFragment {
		if id := t.FindDatagram(h, r.now); id != conntrack.None {
			return id, passed
		}
		return conntrack.None, NoConnection
	}
	if h.Kind == conntrack.Untracked || h.Protocol != packet.ProtocolTCP && h.Protocol != packet.ProtocolUDP && h.Protocol != conntrack.ProtocolICMP {
		w.refuse(back, protocolUnreachable, 0)
		return conntrack.None, Invalid
	}
	id := t.Find(&h.Key, r.now)
	if id != conntrack.None {
		if c := t.Conn(id); c.Mark == g.id && (h.Kind != conntrack.Opening || !c.Ended()) {
			return id, passed
		}
	}
	if h.Kind == conntrack.Answer || h.Kind == conntrack.Error {
		return conntrack.None, NoConnection
	}
	if !in.allows(&h.Key) {
		w.refuse(back, prohibited, 0)
		return conntrack.None, Forbidden
	}
	if id != conntrack.None { // it has ended, or was of the address's last holder
		t.Remove(id)
	}
	return conntrack.None, passed
}

// portTries is how many source ports are tried. At least a fifth of them are free.
const portTries = 128

// open adds a guest's connection. It keeps its source port if it can, which helps NAT traversal.
func (in *Inside) open(h *conntrack.Headers, g *guest, own addr) conntrack.ID {
	r, o := in.router, in.via
	alias := h.Key
	alias.Local, alias.VLAN = own.key(), o.id
	for try := 0; alias.LocalPort < FirstPort || !in.mayUse(&alias, &h.Key); try++ {
		if try == portTries {
			return conntrack.None
		}
		alias.LocalPort = uint16(FirstPort + rand.Uint32N(1<<16-FirstPort))
	}
	id := r.table.Add(h, g.share, r.now)
	if id != conntrack.None {
		r.table.Conn(id).Mark = g.id
		r.table.SetAlias(id, &alias)
	}
	return id
}

// mayUse reports whether an alias is free, and its port is not forwarded to another than the key's local end.
func (in *Inside) mayUse(alias, k *conntrack.Key) bool {
	if _, ofNode := slices.BinarySearch(in.via.reserved, alias.LocalPort); ofNode {
		return false
	}
	if other, f := in.via.forwardOf(alias); f != nil && (f.To != k.LocalPort || other.target(&f.Forward) != addrOf(k.Local)) {
		return false
	}
	return in.router.table.FindAlias(alias, in.router.now) == conntrack.None
}

// renumber gives a datagram that leaves in fragments an identification of the router's, since those of guests may
// be equal. The entry for its later fragments has that as Mark, and the source address in its alias.
func (r *Router) renumber(w *work, g *guest, own conntrack.Addr) bool {
	r.ipID++
	w.setID(r.ipID)
	if !w.headers.Fragment {
		return true
	}
	id := r.table.AddDatagram(&w.headers, g.share, r.now)
	if id == conntrack.None {
		return false
	}
	alias := *r.table.Key(id)
	alias.Local, alias.LocalPort = own, r.ipID
	r.table.Conn(id).Mark = uint32(r.ipID)
	r.table.SetAlias(id, &alias)
	return true
}
