package nat

import (
	"slices"

	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/packet"
)

// FirstOwnPort is the lowest source port of the node's own connections. No forward may have one from there
// up to FirstPort.
const FirstOwnPort = 10000

// Input takes the frames for the node's port, and passes those that are not for guests on to host.
func (o *Outside) Input(frames []ether.Frame, host ether.Port) (taken int) {
	first := 0
	for first < len(frames) && o.isForNode(&frames[first]) {
		first++
	}
	if first == len(frames) {
		return host.Send(frames)
	}
	w := o.router.begin()
	defer o.router.end(w)
	rest := 0 // the first frame that nobody has got yet
	for i := first; i < len(frames); i++ {
		if f := &frames[i]; i > first && o.isForNode(f) || !w.open(f, conntrack.In, o.id) {
			continue
		}
		if w.packet.Type == packet.TypeARP {
			o.readARP(w)
		} else if o.decide(w) {
			w.send(i == len(frames)-1)
			if rest < i {
				taken += host.Send(frames[rest:i])
			}
			taken, rest = taken+1, i+1
		}
	}
	w.flush()
	if rest < len(frames) {
		taken += host.Send(frames[rest:])
	}
	return taken
}

// isForNode knows the node's own traffic, so that storage and heartbeats do not wait for the router's lock.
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
	return to.Port >= FirstOwnPort || slices.Contains(o.listening, to)
}

func (o *Outside) readARP(w *work) {
	m, ok := w.readARP()
	if !ok {
		return
	}
	o.router.mu.Lock()
	awaited := o.learn(m, w.now)
	o.router.mu.Unlock()
	if awaited {
		o.release(m.sender)
	}
}

// decide reports whether a packet is for a guest, who may not get it all the same.
func (o *Outside) decide(w *work) bool {
	if !w.isPlain() || w.packet.Destination() != o.link.mac || w.headers.Kind == conntrack.Untracked {
		return false
	}
	r, h := o.router, &w.headers
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now = max(r.now, w.now)
	if h.Kind == conntrack.LaterFragment {
		return o.laterFragment(w)
	}
	if id := r.table.FindAlias(&h.Key, r.now); id != conntrack.None {
		to, c := addrOf(r.table.Key(id).Local), r.table.Conn(id)
		in := insideOf(r.insides, to) // sweep leaves no connection without one
		if g := in.holder(to); g != nil && g.id == c.Mark && (h.Kind != conntrack.Opening || !c.Ended()) {
			if h.Kind != conntrack.Error {
				r.table.Update(id, h, r.now)
			}
			in.drops[o.enter(w, in, g, id)]++
			return true
		}
		r.table.Remove(id)
	}
	in, f := o.forwardOf(&h.Key)
	if f == nil || !o.owns(addrOf(h.Local)) {
		return false
	}
	in.drops[o.accept(w, in, f)]++
	return true
}

// forwardOf finds the forward of a key's local port, and its network.
func (o *Outside) forwardOf(k *conntrack.Key) (*Inside, *forward) {
	for _, in := range o.router.insides {
		if in.via == o && len(in.forwards) > 0 {
			if f := in.forwards[Service{uint16(k.Protocol), k.LocalPort}]; f != nil {
				return in, f
			}
		}
	}
	return nil, nil
}

func (o *Outside) sender(w *work) sender {
	return sender{&o.link, addrAt(w.packet.Head[atDestination:]), &o.limiter}
}

// accept opens a connection through a forward.
func (o *Outside) accept(w *work, in *Inside, f *forward) Drop {
	r, h := o.router, w.headers
	t, from, to := r.table, addrOf(h.Remote), in.target(&f.Forward)
	if !from.isUnicast() || o.owns(from) || insideOf(r.insides, from) != nil {
		return Spoofed
	}
	if h.Kind != conntrack.Opening && (h.Kind != conntrack.Data || h.Protocol == packet.ProtocolTCP) {
		return NoConnection
	}
	g := in.holder(to)
	if g == nil && to != 0 { // a guest with a static address may not have sent anything yet
		if o.limiter.allows(w.now) {
			w.ask(&in.link, in.gateway, to)
		}
		return Unresolved
	}
	if g == nil || !g.Running {
		w.refuse(o.sender(w), portUnreachable, 0)
		return Unresolved
	}
	h.Local, h.LocalPort, h.VLAN = to.key(), f.To, 0
	if id := t.Find(&h.Key, r.now); id != conntrack.None { // by another port of the node
		if c := t.Conn(id); h.Protocol == packet.ProtocolTCP && !c.Ended() && c.Mark == g.id {
			return NoConnection
		}
		t.Remove(id)
	}
	id := t.Add(&h, guestShares+g.share, r.now)
	if id == conntrack.None {
		return TableFull
	}
	t.Conn(id).Mark = g.id
	t.SetAlias(id, &w.headers.Key)
	f.accepted++
	return o.enter(w, in, g, id)
}

// enter translates a packet of a connection for its guest. The entry for later fragments has the guest's
// address as Mark.
func (o *Outside) enter(w *work, in *Inside, g *guest, id conntrack.ID) Drop {
	if why := w.checkHop(o.sender(w), &in.link); why != passed {
		return why
	}
	r := o.router
	k := r.table.Key(id)
	w.translate(destination, k, min(in.link.mtu, o.link.mtu))
	to := addrOf(k.Local)
	if w.headers.Fragment {
		if id = r.table.AddDatagram(&w.headers, guestShares+g.share, r.now); id == conntrack.None {
			return TableFull
		}
		r.table.Conn(id).Mark = uint32(to)
	}
	w.countHop()
	w.forward(&in.link, g.MAC)
	return passed
}

// laterFragment follows the first one of its datagram, and reports whether that was for a guest.
func (o *Outside) laterFragment(w *work) bool {
	r := o.router
	id := r.table.FindDatagram(&w.headers, r.now)
	if id == conntrack.None {
		return false
	}
	to := addr(r.table.Conn(id).Mark)
	in := insideOf(r.insides, to)
	if in == nil || in.holder(to) == nil {
		return false
	}
	why := w.checkHop(o.sender(w), &in.link)
	in.drops[why]++
	if why == passed {
		setAddress(w.packet.Head[atIP:], destination, to)
		w.countHop()
		w.forward(&in.link, in.holder(to).MAC)
	}
	return true
}
