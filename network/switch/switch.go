package vswitch

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/internal/locked"
	"ringo/network/ether"
)

// Switch carries frames between its ports.
type Switch struct {
	config   Config
	mtu      atomic.Int64  // overrides config's MTU
	hash     atomic.Uint32 // likewise
	table    table
	ports    atomic.Pointer[[]*Port] // never changed, only replaced
	contexts sync.Pool               // of *sendContext

	promiscuous atomic.Pointer[[]*Port] // the promiscuous ports; nil if there is none

	outside *Port // all uplinks together; they share what is known of the outside
	bond    atomic.Pointer[bond]
	choice  sync.Mutex // guards uplinks, their use, removed, config.Aggregate and Static, and changes of bond
	uplinks []*Uplink
	removed Stats // of former uplinks

	mu          sync.Mutex      // for changes of ports, their policies and table, and of what ports are up
	unannounced map[*Port][]key // not nil while a timer runs for them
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
	s.contexts.New = func() any { return new(sendContext) }
	s.outside = new(Port)
	s.outside.Rename("uplink")
	s.outside.policy.Store(&policy{sw: s, mtu: &s.mtu, vlans: allVLANs(c.UplinkVLAN), guard: newGuard(PortConfig{}), mayLearn: uplinkLearn})
	s.outside.up.Store(true)
	s.ports.Store(&[]*Port{s.outside})
	s.bond.Store(new(bond))
	return s, nil
}

// Reconfigure applies MTU, Hash, Aggregate and Static of c. The last two affect only uplinks that are added later.
func (s *Switch) Reconfigure(c Config) error {
	c, err := c.complete()
	if err != nil {
		return err
	}
	s.mtu.Store(int64(c.MTU))
	s.hash.Store(uint32(c.Hash))
	s.choice.Lock()
	defer s.choice.Unlock()
	s.config.Aggregate, s.config.Static = c.Aggregate, c.Static
	return nil
}

// Add makes a port. It is the end of a cable: who is to be on the network gets it
// as its ether.Link.
func (s *Switch) Add(c PortConfig) (*Port, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	p := &Port{priority: c.Priority, private: c.Private, failed: c.Failed, onClose: c.Closed}
	p.Rename(c.Name)
	p.policy.Store(newPolicy(s, c))
	locked.Do(&s.mu, func() { s.addPort(p) })
	if c.Down {
		return p, nil
	}
	if err := p.SetUp(true); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// addPort appends a port to the list. It need not copy the list, since a reader never looks beyond the length that it
// has loaded. The caller holds the lock.
func (s *Switch) addPort(p *Port) {
	s.ports.Store(new(append(*s.ports.Load(), p)))
	if p.policy.Load().promiscuous {
		s.listPromiscuous()
	}
}

// listPromiscuous rebuilds the list of promiscuous ports. The caller holds the lock.
func (s *Switch) listPromiscuous() {
	if some := slices.DeleteFunc(s.Ports(), func(p *Port) bool { return !p.policy.Load().promiscuous }); len(some) > 0 {
		s.promiscuous.Store(&some)
	} else {
		s.promiscuous.Store(nil)
	}
}

// removePort takes a port from the list. The lock is held.
func (s *Switch) removePort(p *Port) {
	s.ports.Store(new(slices.DeleteFunc(slices.Clone(*s.ports.Load()), func(o *Port) bool { return o == p })))
	if p.policy.Load().promiscuous {
		s.listPromiscuous()
	}
}

// Ports lists the ports that are there, without the uplinks.
func (s *Switch) Ports() []*Port { return slices.Clone((*s.ports.Load())[1:]) }

// features is what every port takes: what a receiver does not take is done on the
// way.
func features(mtu *atomic.Int64) ether.Features {
	return ether.Features{Checksum: true, TCP4: true, TCP6: true, UDP: true, MTU: int(mtu.Load())}
}
