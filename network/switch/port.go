package vswitch

import (
	"slices"
	"sync/atomic"

	"ringo/network/ether"
)

// Port is a place at the switch. For who is plugged in it is an ether.Link.
type Port struct {
	sw       *Switch
	config   PortConfig
	vlans    vlans
	guard    guard
	mayLearn int64
	closed   bool // under the switch's lock

	up      atomic.Bool
	outlet  atomic.Pointer[outlet]
	changed atomic.Pointer[func()]
	learned atomic.Int64

	send, receive  bucket
	sent, received flow
}

var _ ether.Link = (*Port)(nil)

// Name is the port's name.
func (p *Port) Name() string { return p.config.Name }

// Features is what the switch takes, whoever receives it in the end.
func (p *Port) Features() ether.Features { return p.sw.features() }

// Send takes all frames: what cannot go on is dropped and counted, as on any
// network.
func (p *Port) Send(batch []ether.Frame) int {
	if !p.up.Load() {
		p.sent.drops[NoReceiver].Add(uint64(len(batch)))
		return len(batch)
	}
	p.sw.forward(p, &p.sent, batch)
	return len(batch)
}

// Connect says where frames for this port go. It waits for those who are sending
// there, so it must not be called from within that Send. Ports of switches that
// are connected to each other must not form a ring.
func (p *Port) Connect(to ether.Port) {
	var next *outlet
	if to != nil {
		next = newOutlet(to, p.config.Failed)
	}
	if last := p.outlet.Swap(next); last != nil {
		last.close()
	}
}

// Up reports whether the cable is plugged in.
func (p *Port) Up() bool { return p.up.Load() }

// OnChange says whom to call after SetUp and Close.
func (p *Port) OnChange(f func()) { p.changed.Store(&f) }

// SetUp plugs the cable in or out. A port that comes up is announced to the
// outside, so that frames for it find the way if it was elsewhere before.
func (p *Port) SetUp(up bool) error {
	changed, err := p.setUp(up)
	if !changed || err != nil {
		return err
	}
	if up {
		p.sw.announce(p)
	}
	if f := p.changed.Load(); f != nil && *f != nil {
		(*f)()
	}
	return nil
}

func (p *Port) setUp(up bool) (changed bool, err error) {
	p.sw.mu.Lock()
	defer p.sw.mu.Unlock()
	if p.closed || up == p.up.Load() {
		return false, nil
	}
	if !up {
		p.up.Store(false)
		p.sw.forget(p)
		return true, nil
	}
	if err := p.sw.own(p); err != nil {
		return false, err
	}
	p.up.Store(true)
	return true, nil
}

// Close takes the port away. Who was connected gets no more when it returns.
func (p *Port) Close() error {
	err := p.SetUp(false)
	s := p.sw
	s.mu.Lock()
	p.closed = true
	list := slices.DeleteFunc(slices.Clone(*s.ports.Load()), func(o *Port) bool { return o == p })
	s.ports.Store(&list)
	s.mu.Unlock()
	p.Connect(nil)
	return err
}

// Stats returns the port's counters. They count on while they are read.
func (p *Port) Stats() Stats { return Stats{Sent: p.sent.load(), Received: p.received.load()} }
