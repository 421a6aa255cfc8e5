package vswitch

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/network/ether"
)

// Switch carries frames between its ports.
type Switch struct {
	config Config
	mtu    atomic.Int64  // in the place of that of config
	hash   atomic.Uint32 // likewise
	table  table
	ports  atomic.Pointer[[]*Port] // never changed, only replaced
	works  sync.Pool               // of *work

	outside *Port // all uplinks together; they share what is known of the outside
	bond    atomic.Pointer[bond]
	choice  sync.Mutex // guards uplinks, their use, removed, config.Aggregate, and changes of bond
	uplinks []*Uplink
	removed Stats // of former uplinks

	mu sync.Mutex // for changes of ports and table, and of what ports are up
}

// New makes a switch without ports.
func New(c Config) (*Switch, error) {
	c, err := c.complete()
	if err != nil {
		return nil, err
	}
	s := &Switch{config: c}
	s.mtu.Store(int64(c.MTU))
	s.hash.Store(uint32(c.Hash))
	s.table.init(c.Age)
	s.works.New = func() any { return new(work) }
	s.outside = &Port{sw: s, config: PortConfig{Name: "uplink"}, vlans: allVLANs(c.UplinkVLAN), mayLearn: uplinkLearn}
	s.outside.up.Store(true)
	s.ports.Store(&[]*Port{s.outside})
	s.bond.Store(new(bond))
	return s, nil
}

// Reconfigure takes MTU, Hash and Aggregate of c. The last holds for the uplinks that are added
// from now on.
func (s *Switch) Reconfigure(c Config) error {
	c, err := c.complete()
	if err != nil {
		return err
	}
	s.mtu.Store(int64(c.MTU))
	s.hash.Store(uint32(c.Hash))
	s.choice.Lock()
	defer s.choice.Unlock()
	s.config.Aggregate = c.Aggregate
	return nil
}

// Add makes a port. It is the end of a cable: who is to be on the network gets it
// as its ether.Link.
func (s *Switch) Add(c PortConfig) (*Port, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	p := &Port{sw: s, config: c, vlans: newVLANs(c.VLAN, c.Tagged), guard: newGuard(c), mayLearn: int64(c.Learned)}
	if p.mayLearn == 0 {
		p.mayLearn = portLearns
	}
	p.send.set(c.Send)
	p.receive.set(c.Receive)
	s.mu.Lock()
	list := append(slices.Clip(*s.ports.Load()), p)
	s.ports.Store(&list)
	s.mu.Unlock()
	if c.Down {
		return p, nil
	}
	if err := p.SetUp(true); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// Ports lists the ports that are there, without the uplinks.
func (s *Switch) Ports() []*Port { return slices.Clone((*s.ports.Load())[1:]) }

// features is what every port takes: what a receiver does not take is done on the
// way.
func (s *Switch) features() ether.Features {
	return ether.Features{Checksum: true, TCP4: true, TCP6: true, UDP: true, MTU: int(s.mtu.Load())}
}

// own makes an address the port's in all its VLANs. The lock is held.
func (s *Switch) own(p *Port) error {
	m := p.guard.mac
	if m == (ether.MAC{}) {
		return nil
	}
	var taken *Port
	p.vlans.each(func(id uint16) {
		if e := s.table.find(keyOf(id, m)); e != nil && e.fixed {
			taken = e.port.Load()
		}
	})
	if taken != nil {
		return fmt.Errorf("port %q: port %q has the MAC %v too; take that one down first", p.config.Name, taken.config.Name, m)
	}
	s.table.remove(func(e *entry) bool {
		id, other := e.key.split()
		return other == m && p.vlans.carries(id)
	})
	p.vlans.each(func(id uint16) { s.table.add(keyOf(id, m), p, true, 0) })
	return nil
}

// forget drops all addresses of a port. The lock is held.
func (s *Switch) forget(p *Port) {
	s.table.remove(func(e *entry) bool { return e.port.Load() == p })
}
