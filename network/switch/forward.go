package vswitch

import (
	"math"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// sendContext holds the state of one call of Send. It is pooled, so that sending allocates nothing.
type sendContext struct {
	sw     *Switch
	from   *Port
	policy *policy // of from
	now    int64   // once somebody has asked for it; see time

	merger         offload.Merger
	packet         packet.Packet // the frame that is on its way
	vlan, priority uint16

	to    *Port // whose frames are in batch
	batch offload.Batch

	bond  *bond   // once a frame has gone outside
	lanes []*lane // by the index of the bond's members
}

// lane gathers the frames for one uplink, so that mixed flows still leave in one call each.
type lane struct {
	begun bool
	batch offload.Batch
}

// forward delivers frames that come from a port with the policy r, and counts them in sent.
func (s *Switch) forward(from *Port, r *policy, sent *flow, frames []ether.Frame) {
	w := s.contexts.Get().(*sendContext)
	w.sw = s
	w.from = from
	w.policy = r
	w.now = never
	count, bytes := 0, 0
	for len(frames) > 0 {
		f, n := &frames[0], 1
		if from == s.outside {
			f, n = w.merger.Next(frames)
		}
		if why := w.frame(f, n == len(frames)); why != passed {
			sent.drops[why].Add(uint64(n))
		} else {
			count, bytes = count+n, bytes+f.Len+(n-1)*int(f.HeaderLen)
		}
		frames = frames[n:]
	}
	if w.to != nil {
		w.end()
	}
	if w.bond != nil {
		w.endLanes()
	}
	sent.frames.Add(uint64(count))
	sent.bytes.Add(uint64(bytes))
	w.from, w.policy = nil, nil
	s.contexts.Put(w)
}

// frame takes one frame on its way, and says why if it goes nowhere. last says that the
// call has no more.
func (w *sendContext) frame(f *ether.Frame, last bool) Drop {
	p := &w.packet
	if p.Open(f) != nil {
		return Malformed
	}
	if why := w.admit(p); why != passed {
		w.noteRefused(why)
		return why
	}
	if w.from != w.sw.outside && !f.Routed {
		p.Valid = false // a guest's word is not what its receiver may rely on
	}
	if w.from.priority && !f.Routed {
		w.prioritize(p, f.Segment == ether.Whole)
	}
	if to := p.Destination(); !to.IsGroup() {
		if port := w.sw.table.port(keyOf(w.vlan, to), w.time); port != nil {
			return w.unicast(port, last)
		}
	}
	w.flood()
	return passed
}

// prioritize lets a packet of the node go ahead of bulk data, here and in the switches outside.
func (w *sendContext) prioritize(p *packet.Packet, whole bool) {
	if p.DSCP() == networkControlDSCP {
		p.Priority, w.priority = true, networkControlPCP
	} else if whole {
		p.Priority = true
	}
}

// The class of network control, which the node's heartbeats have, and the one below it. A PCP is in its place in a tag.
const (
	networkControlDSCP = 48
	networkControlPCP  = 6 << 13
	highestGuestDSCP   = 40
	highestGuestPCP    = 5 << 13
)

// capPriority keeps a guest's packet behind the heartbeats in the switches outside.
func (w *sendContext) capPriority() {
	if w.priority >= networkControlPCP {
		w.priority = highestGuestPCP | w.priority&dropEligible
	}
	if w.packet.DSCP() >= networkControlDSCP {
		w.packet.SetDSCP(highestGuestDSCP)
	}
}

// filters reports whether the filter of a policy drops the packet.
func (w *sendContext) filters(r *policy, inbound bool) bool {
	vlan := w.vlan
	if vlan == r.vlans.untagged {
		vlan = 0
	}
	return !r.filter.Passes(&w.packet, inbound, vlan)
}

// unicast takes the packet to the port that has its destination.
func (w *sendContext) unicast(to *Port, last bool) Drop {
	r := to.policy.Load()
	if !w.policy.reaches(r) || !r.vlans.carries(w.vlan) { // it may have left the VLAN just now
		return Unreachable
	}
	if to == w.from {
		if to == w.sw.outside && w.mirror(to, r) { // as from a mirror port of the switch outside
			return passed
		}
		return Unreachable
	}
	if w.sw.promiscuous.Load() != nil { // saves the call
		w.mirror(to, r)
	}
	w.give(to, r, last)
	return passed
}

// mirror gives promiscuous ports a copy of a packet for another port, and reports whether any has got
// one. An isolated port sees nothing from or for another isolated one.
func (w *sendContext) mirror(to *Port, destination *policy) (copied bool) {
	list := w.sw.promiscuous.Load()
	if list == nil || w.from.private || to.private {
		return false
	}
	for _, port := range *list {
		if r := port.policy.Load(); port != to && r.promiscuous && w.mayGet(port, r) && destination.reaches(r) {
			w.give(port, r, false)
			copied = true
		}
	}
	return copied
}

// flood takes a packet for a group or for an unknown address to all ports that may have its receiver.
func (w *sendContext) flood() {
	to := w.packet.Destination()
	for _, port := range *w.sw.ports.Load() {
		r := port.policy.Load()
		if (to.IsGroup() || r.guard.allows(to) || r.promiscuous && !w.from.private) && w.mayGet(port, r) {
			w.give(port, r, false)
		}
	}
}

// mayGet reports whether a port may get a copy of the packet.
func (w *sendContext) mayGet(port *Port, r *policy) bool {
	return port != w.from && r.vlans.carries(w.vlan) && w.policy.reaches(r) && !r.disconnected && port.up.Load()
}

// never is no time of a switch.
const never = math.MinInt64

// time is the same for all frames of a call. Most need none.
func (w *sendContext) time() int64 {
	if w.now == never {
		w.now = int64(w.sw.config.Now())
	}
	return w.now
}

// passes holds the packet to a rate.
func (w *sendContext) passes(b *bucket) bool { return b.perSecond == 0 || w.pays(b) }

// pays is apart from passes, so that a port without a limit costs no call.
func (w *sendContext) pays(b *bucket) bool { return b.take(w.time(), w.packet.Len) }

// admit reports whether the sender may send this, and learns where it is.
func (w *sendContext) admit(p *packet.Packet) Drop {
	var ok bool
	if w.vlan, w.priority, ok = w.policy.vlans.take(p); !ok {
		return WrongVLAN
	}
	if p.Largest() > int(w.policy.mtu.Load()) {
		return TooLarge
	}
	if to := p.Destination(); to.IsGroup() && isReserved(to) {
		return Reserved
	}
	guard := &w.policy.guard
	ownMAC := p.Source() == guard.mac
	if !ownMAC || guard.looksInto(p) {
		if why := guard.check(p); why != passed {
			return why
		}
	}
	if !w.passes(&w.policy.send) {
		return OverRate
	}
	if w.policy.filter != nil && w.filters(w.policy, false) {
		return Filtered
	}
	if !ownMAC || !guard.bound() {
		return w.sw.learn(keyOf(w.vlan, p.Source()), w.from, w.policy, w.time())
	}
	return passed
}

// noteRefused keeps what LastDropped returns.
func (w *sendContext) noteRefused(why Drop) {
	source := w.packet.Source()
	if why == SpoofedMAC {
		source = w.policy.guard.refused(&w.packet)
	}
	w.from.refused[why].Store(uint64(keyOf(w.vlan, source)))
}

// isReserved reports whether a frame is for the other end of the cable only.
func isReserved(m ether.MAC) bool {
	last := m[5]
	m[5] = 0
	return m == ether.MAC{0x01, 0x80, 0xC2} && last < 0x10
}

// give puts the packet into the batch for a port whose policy is r. With last, nothing follows for
// any port.
func (w *sendContext) give(to *Port, r *policy, last bool) {
	if to == w.sw.outside {
		w.giveOutside(r)
		return
	}
	if r.disconnected {
		to.received.drops[Disconnected].Add(1)
		return
	}
	if w.to != to && !w.begin(to) {
		to.received.drops[NoReceiver].Add(1)
		return
	}
	if r.filter != nil && w.filters(r, true) {
		to.received.drops[Filtered].Add(1)
		return
	}
	if !w.passes(&r.receive) {
		to.received.drops[OverRate].Add(1)
		return
	}
	r.vlans.give(&w.packet, w.vlan, w.priority)
	var err error
	if last {
		var result offload.Result
		result, err = w.batch.EndWith(&w.packet)
		to.received.took(result)
		w.to = nil
	} else {
		err = w.batch.Add(&w.packet)
	}
	if err != nil {
		to.received.drops[TooLarge].Add(1)
	}
}

func (w *sendContext) begin(to *Port) bool {
	if w.to != nil {
		w.end()
	}
	o := to.outlet.Load()
	if o == nil || !to.up.Load() {
		return false
	}
	w.to = to
	w.batch.Begin(o)
	return true
}

// end hands over what is in the batch.
func (w *sendContext) end() {
	w.to.received.took(w.batch.End())
	w.to = nil
}

// giveOutside puts the packet into the batch for the uplink that has its flow.
func (w *sendContext) giveOutside(r *policy) {
	outside := w.sw.outside
	if w.bond == nil {
		w.bond = w.sw.bond.Load()
		for len(w.lanes) < len(w.bond.members) {
			w.lanes = append(w.lanes, new(lane))
		}
	}
	if len(w.bond.members) == 0 {
		outside.received.drops[NoReceiver].Add(1)
		return
	}
	if !w.policy.networkControl && !w.from.priority {
		w.capPriority()
	}
	i := w.bond.member(ether.Layers(w.sw.hash.Load()), w.packet.Head)
	u, l := w.bond.members[i], w.lanes[i]
	if !l.begun {
		l.begun = true
		l.batch.Begin(u.outlet)
	}
	r.vlans.give(&w.packet, w.vlan, w.priority)
	if l.batch.Add(&w.packet) != nil {
		u.received.drops[TooLarge].Add(1)
	}
}

// endLanes hands the uplinks their frames.
func (w *sendContext) endLanes() {
	for i, u := range w.bond.members {
		if l := w.lanes[i]; l.begun {
			l.begun = false
			u.received.took(l.batch.End())
		}
	}
	w.bond = nil
}
