package vswitch

import (
	"sync/atomic"

	"ringo/network/ether"
)

// Port is a place at the switch. For who is plugged in it is an ether.Link.
type Port struct {
	taps
	name              atomic.Pointer[string]
	priority, private bool
	failed            func(reason any, stack []byte)
	onClose           func()

	// Under the switch's lock.
	closed   bool
	fixed    []key // its own entries of the table
	expected []key // to be learned when it comes up

	policy  atomic.Pointer[policy]
	up      atomic.Bool
	outlet  atomic.Pointer[outlet]
	changed atomic.Pointer[func()]
	learned atomic.Int64

	sent, received flow
	refused        [drops]atomic.Uint64 // the key of the last frame that was dropped, by reason
}

var _ ether.Link = (*Port)(nil)

// Name is the port's name.
func (p *Port) Name() string { return *p.name.Load() }

// Rename changes the port's name, and nothing else.
func (p *Port) Rename(name string) { p.name.Store(&name) }

// Group returns the port's PortConfig.Group.
func (p *Port) Group() string { return p.policy.Load().group }

// lock takes the lock of the port's switch, and returns the switch. The port does not move while it is held.
func (p *Port) lock() *Switch {
	for {
		s := p.policy.Load().sw
		s.mu.Lock()
		if p.policy.Load().sw != s {
			s.mu.Unlock()
			continue
		}
		return s
	}
}

// Announce tells the switches outside of the port's addresses.
func (p *Port) Announce() { p.policy.Load().sw.announce(p) }

// Features is what the switch takes, whoever receives it in the end.
func (p *Port) Features() ether.Features { return features(p.policy.Load().mtu) }

// Send takes all frames: what cannot go on is dropped and counted, as on any
// network.
func (p *Port) Send(batch []ether.Frame) int {
	p.show(batch)
	if !p.up.Load() {
		p.sent.drops[NoReceiver].Add(uint64(len(batch)))
		return len(batch)
	}
	r := p.policy.Load()
	if r.disconnected {
		p.sent.drops[Disconnected].Add(uint64(len(batch)))
		return len(batch)
	}
	r.sw.forward(p, r, &p.sent, batch)
	return len(batch)
}

// Connect says where frames for this port go. It waits for those who are sending
// there, so it must not be called from within that Send. Ports of switches that
// are connected to each other must not form a ring.
func (p *Port) Connect(to ether.Port) {
	var next *outlet
	if to != nil {
		next = newOutlet(to, &p.taps, p.failed)
	}
	if last := p.outlet.Swap(next); last != nil {
		last.close()
	}
}

// Up reports whether the link is up: the port is neither down nor disconnected.
func (p *Port) Up() bool { return p.up.Load() && !p.policy.Load().disconnected }

// OnChange says whom to call after SetUp, Close, and a Reconfigure that changes the link.
func (p *Port) OnChange(f func()) { p.changed.Store(&f) }

// SetUp plugs the cable in or out. A port that comes up is announced to the
// outside, so that frames for it find the way if it was elsewhere before.
func (p *Port) SetUp(up bool) error {
	changed, err := p.setUp(up)
	if !changed || err != nil {
		return err
	}
	if up {
		p.Announce()
	}
	p.linkChanged()
	return nil
}

func (p *Port) linkChanged() {
	if f := p.changed.Load(); f != nil && *f != nil {
		(*f)()
	}
}

func (p *Port) setUp(up bool) (changed bool, err error) {
	s := p.lock()
	defer s.mu.Unlock()
	if p.closed || up == p.up.Load() {
		return false, nil
	}
	if !up {
		p.up.Store(false)
		s.forget(p)
		return true, nil
	}
	if err := s.checkMACFree(p, p.policy.Load()); err != nil {
		return false, err
	}
	s.own(p)
	p.up.Store(true)
	s.learnExpected(p)
	return true, nil
}

// Close takes the port away. Who was connected gets no more when it returns.
func (p *Port) Close() error {
	err := p.SetUp(false)
	first := p.remove()
	p.Connect(nil)
	p.unplug()
	if first && p.onClose != nil {
		p.onClose()
	}
	return err
}

func (p *Port) remove() (first bool) {
	s := p.lock()
	defer s.mu.Unlock()
	first = !p.closed
	p.closed = true
	s.removePort(p)
	return first
}

// Stats returns the port's counters. They count on while they are read.
func (p *Port) Stats() Stats { return Stats{Sent: p.sent.load(), Received: p.received.load()} }

// LastDropped returns the VLAN and the source of the last frame that the port sent and that was
// dropped for a reason. For SpoofedMAC it is the address that was refused.
func (p *Port) LastDropped(why Drop) Address { return key(p.refused[why].Load()).address() }
