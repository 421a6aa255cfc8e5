package nat

import (
	"time"

	"ringo/network/ether"
)

const (
	// A neighbour that is in use is asked again after reachableTime, and forgotten after maxProbes
	// unanswered requests, which are probeInterval apart.
	reachableTime = 30 * time.Second
	probeInterval = time.Second
	maxProbes     = 3

	// Frames wait for an unknown neighbour, for probeInterval at most.
	maxHeld      = 64
	maxHeldShare = 8 // of one VM
	heldSize     = 1536
)

// neighbour is a machine outside that has answered ARP.
type neighbour struct {
	addr   addr
	mac    ether.MAC
	probes uint8
	due    time.Duration // of the next request
}

// neighbours is a set-associative ARP cache. Only a machine that has sent ARP gets an entry, so a scan of unused
// addresses evicts nothing.
type neighbours [256][4]neighbour

func (c *neighbours) set(a addr) *[4]neighbour { return &c[byte(a^a>>8)] }

func (c *neighbours) find(a addr) *neighbour {
	set := c.set(a)
	for i := range set {
		if set[i].addr == a {
			return &set[i]
		}
	}
	return nil
}

// vacate returns the entry of an address's set that was confirmed longest ago.
func (c *neighbours) vacate(a addr) *neighbour {
	set := c.set(a)
	oldest := &set[0]
	for i := range set {
		if set[i].due < oldest.due {
			oldest = &set[i]
		}
	}
	return oldest
}

// heldFrame is a guest's frame that waits for its next hop.
type heldFrame struct {
	from    *Inside // nil if the slot is free
	guest   *guest
	hop     addr
	since   time.Duration
	asked   bool // an ARP request has left for it
	sending bool
	frames  [1]ether.Frame // of length 0 if the frame was too large to keep
	pieces  [1][]byte
	data    [heldSize]byte
}

// resolve returns the MAC address of a packet's next hop. If the address is unknown, it sends an ARP request, holds the
// packet, and reports false. The lock is held.
func (o *Outside) resolve(pc *packetContext, in *Inside, g *guest, own, hop addr) (ether.MAC, bool) {
	n := o.neighbours.find(hop)
	switch {
	case n == nil:
	case pc.now < n.due:
		return n.mac, true
	case n.probes < maxProbes:
		n.probes, n.due = n.probes+1, pc.now+probeInterval
		pc.ask(&o.link, own, hop)
		return n.mac, true
	default:
		*n = neighbour{}
	}
	kept, ask := o.router.hold(pc, in, g, hop)
	if !kept {
		in.drops[Unresolved]++
	}
	if ask {
		pc.ask(&o.link, own, hop)
	}
	return ether.MAC{}, false
}

// hold keeps a copy of the packet until its next hop answers. ask says that the caller should send an ARP request: none
// is pending for the hop, and the guest is within its rate. A VM that has reached its limit of held frames loses its
// oldest frame if it asks, and the new frame otherwise. The lock is held.
func (r *Router) hold(pc *packetContext, in *Inside, g *guest, hop addr) (kept, ask bool) {
	var slot, oldest *heldFrame
	own, first := 0, true
	for i := range r.held {
		h := &r.held[i]
		if h.from != nil && !h.sending && pc.now-h.since >= probeInterval {
			h.drop()
		}
		if h.from == nil {
			slot = h
			continue
		}
		if h.asked && h.hop == hop && h.from.via == in.via {
			first = false
		}
		if h.guest.share == g.share && !h.sending {
			own++
			if oldest == nil || h.since < oldest.since {
				oldest = h
			}
		}
	}
	ask = first && g.limiter.allows(pc.now)
	if own >= maxHeldShare {
		slot = nil
		if ask {
			slot = oldest
			slot.drop()
		}
	}
	if slot == nil {
		return false, ask
	}
	slot.from = in
	slot.guest = g
	slot.hop = hop
	slot.since = pc.now
	slot.asked = ask
	slot.frames[0] = ether.Frame{}
	if p := &pc.packet; p.Len <= heldSize {
		slot.pieces[0] = pc.packet.CopyTo(slot.data[:])
		slot.frames[0] = ether.Frame{Pieces: slot.pieces[:], Len: p.Len, Offload: p.Offload, Flow: p.Flow}
	}
	return slot.frames[0].Len != 0, ask
}

func (h *heldFrame) drop() {
	if h.frames[0].Len != 0 {
		h.from.drops[Unresolved]++
	}
	h.from, h.guest = nil, nil
}

// learn enters the sender of an ARP message in the cache, if the sender is known already, frames wait for it, or it
// talks to the node. It reports whether frames wait for it. The lock is held.
func (o *Outside) learn(m arp, now time.Duration) (awaited bool) {
	if m.sender == 0 {
		return false
	}
	for i := range o.router.held {
		awaited = awaited || o.router.held[i].awaits(o, m.sender)
	}
	n := o.neighbours.find(m.sender)
	if n == nil && (awaited || o.owns(m.target)) {
		n = o.neighbours.vacate(m.sender)
	}
	if n != nil {
		*n = neighbour{addr: m.sender, mac: m.mac, due: now + reachableTime}
	}
	return awaited
}

func (h *heldFrame) awaits(o *Outside, hop addr) bool {
	return h.from != nil && !h.sending && h.hop == hop && h.from.via == o
}

// release sends the frames that wait for a neighbour, in the order in which hold has taken free slots.
func (o *Outside) release(hop addr) {
	r := o.router
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := len(r.held) - 1; i >= 0; i-- {
		h := &r.held[i]
		if !h.awaits(o, hop) {
			continue
		}
		if h.frames[0].Len != 0 {
			h.sending = true
			r.sendUnlocked(h)
		}
		h.from, h.guest, h.sending = nil, nil, false
	}
}

// sendUnlocked frees the lock while it sends a frame, since an answer may arrive on the same goroutine.
func (r *Router) sendUnlocked(h *heldFrame) {
	r.mu.Unlock()
	defer r.mu.Lock()
	h.from.Send(h.frames[:])
}
