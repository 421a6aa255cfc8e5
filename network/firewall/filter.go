package firewall

import (
	"sync"
	"time"

	"ringo/network/conntrack"
	"ringo/network/packet"
)

// Filter is the firewall of one NIC. Any goroutine may use it.
type Filter struct {
	clock func() time.Duration

	mu         sync.Mutex
	policy     Policy
	generation uint32 // counts the policies; a connection that this one allows has it as its Generation
	table      *conntrack.Table
	now        time.Duration // when the lock was taken
	drops      [reasons]uint64
	log        dropLog
	dhcp       dhcpClient
	// Until this time, a datagram may belong to a stream that is older than the filter.
	picksUpUntil time.Duration
}

// New returns a filter that tracks up to the given number of connections. clock must never go back, and may be coarse.
func New(p Policy, connections int, clock func() time.Duration) *Filter {
	return &Filter{
		clock: clock, policy: p, generation: 1, table: conntrack.New(conntrack.Config{Size: connections}),
		picksUpUntil: clock() + pickUpTime,
	}
}

// Cost is the memory of such a filter, in bytes.
func Cost(connections int) uint64 { return conntrack.Config{Size: connections}.Cost() }

func (f *Filter) lock() {
	f.mu.Lock()
	f.now = f.clock()
}

// SetPolicy replaces the rules. Connections that they do not allow are dropped from now on.
func (f *Filter) SetPolicy(p Policy) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.policy = p
	f.generation++
	f.log.forgetGroups()
}

// Passes decides whether a frame may pass. inbound says that it goes to the guest. vlan is 0 unless the guest sees a
// tag.
func (f *Filter) Passes(p *packet.Packet, inbound bool, vlan uint16) bool {
	d := conntrack.Out
	if inbound {
		d = conntrack.In
	}
	var h conntrack.Headers
	h.Parse(p, d, vlan)
	f.lock()
	defer f.mu.Unlock()
	why := f.check(p, &h)
	if why != passed {
		f.dropped(why, &h, inbound && p.Destination().IsGroup())
	}
	return why == passed
}

// check decides on a packet. The lock is held.
func (f *Filter) check(p *packet.Packet, h *conntrack.Headers) Reason {
	var why Reason
	switch h.Kind {
	case conntrack.Opening, conntrack.Data, conntrack.Answer:
		why = f.tracked(p, h)
	case conntrack.Untracked:
		if !isDiscovery(h) && !f.meetsRules(h) {
			why = Denied
		}
	case conntrack.Error:
		if id := f.table.Find(&h.Tuple, f.now); id == conntrack.None || !f.stillAllowed(id) {
			why = f.ifRules(h, NoConnection)
		}
	case conntrack.LaterFragment:
		if f.table.FindDatagram(h, f.now) == conntrack.None {
			return f.ifRules(h, Invalid)
		}
		return passed
	case conntrack.NotIP:
		if p.Type != packet.TypeARP {
			why = f.ifRules(h, Denied)
		}
	default:
		return f.ifRules(h, Invalid)
	}
	if h.Fragment && why == passed && len(f.policy.Chains[h.Direction&1]) > 0 && f.table.AddDatagram(h, f.table.ShareOf(h.Remote), f.now) == conntrack.None {
		return TableFull
	}
	return why
}

// ifRules returns why if the packet's direction has rules. In a direction without rules everything passes.
func (f *Filter) ifRules(h *conntrack.Headers, why Reason) Reason {
	if len(f.policy.Chains[h.Direction&1]) == 0 {
		return passed
	}
	return why
}

// tracked decides on a packet that may belong to a connection.
func (f *Filter) tracked(p *packet.Packet, h *conntrack.Headers) Reason {
	t := f.table
	id := t.Find(&h.Tuple, f.now)
	if id == conntrack.None {
		return f.open(p, h)
	}
	c := t.Conn(id)
	if h.Kind == conntrack.Opening && (c.Ended() || c.Original != h.Direction) { // a new connection, whatever its ports
		if !f.meetsRules(h) {
			return Denied
		}
		t.Remove(id)
		return f.add(h)
	}
	if h.Flags&conntrack.SYN != 0 && c.Ended() { // it answers a SYN that was dropped
		return f.ifRules(h, NoConnection)
	}
	if c.Generation != f.generation && !f.stillAllowed(id) {
		t.Block(id, f.now)
		return Denied
	}
	t.Update(id, h, f.now)
	return passed
}

// open decides on a packet that belongs to no tracked connection.
func (f *Filter) open(p *packet.Packet, h *conntrack.Headers) Reason {
	switch {
	case h.Kind == conntrack.Answer:
		return f.ifRules(h, NoConnection)
	case isIGMP(p, h), isDHCPv6Client(p, h), f.dhcp.exempts(p, h, f.now):
		return passed
	case f.deniesOlderSession(h), !f.meetsRules(h):
		return Denied
	}
	return f.add(h)
}

func (f *Filter) add(h *conntrack.Headers) Reason {
	id := f.table.Add(h, f.table.ShareOf(h.Remote), f.now)
	if id == conntrack.None {
		return TableFull
	}
	f.table.Conn(id).Generation = f.generation
	return passed
}

// meetsRules reports whether the rules allow a packet, and counts the hit.
func (f *Filter) meetsRules(h *conntrack.Headers) bool {
	v := f.policy.Decide(&h.Tuple, h.Direction)
	v.countHit()
	return v.Allow
}

// stillAllowed reports whether the current rules allow a connection. It evaluates them only once after each change.
func (f *Filter) stillAllowed(id conntrack.ID) bool {
	c := f.table.Conn(id)
	if c.Generation == f.generation {
		return true
	}
	k := f.table.Tuple(id)
	if !f.policy.Decide(k, c.Original).Allow || c.IsPickedUp() && !f.policy.decideReversed(k, c.Original).Allow {
		return false
	}
	c.Generation = f.generation
	return true
}

// Export encodes the connections as records of conntrack.RecordSize.
func (f *Filter) Export() []byte {
	f.lock()
	defer f.mu.Unlock()
	return f.table.Export(nil, f.now)
}

// Import adds the connections that Export has encoded, and returns how many have found no room. Each is checked against
// this filter's rules with its next packet.
func (f *Filter) Import(records []byte) (lost int, err error) {
	f.lock()
	defer f.mu.Unlock()
	return f.table.Import(records, f.now)
}
