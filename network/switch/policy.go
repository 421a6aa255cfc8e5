package vswitch

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/network/ether"
)

// policy is the part of a port's configuration that can change while frames flow. It is replaced
// as a whole, so a frame meets either the old one or the new one.
type policy struct {
	sw       *Switch
	group    string
	mtu      *atomic.Int64 // the switch's, unless the port has its own
	filter   Filter
	vlans    vlans
	guard    guard
	mayLearn int64

	isolated, promiscuous, disconnected bool
	networkControl                      bool

	send, receive bucket
}

func newPolicy(s *Switch, c PortConfig) *policy {
	r := &policy{
		sw: s, group: c.Group, mtu: &s.mtu, filter: c.Filter,
		vlans: newVLANs(c.VLAN, c.Tagged), guard: newGuard(c), mayLearn: int64(cmp.Or(c.Learned, portLearns)),
		isolated: c.Isolated, promiscuous: c.Promiscuous, disconnected: c.Disconnected, networkControl: c.NetworkControl,
	}
	if c.MTU != 0 {
		r.mtu = new(atomic.Int64)
		r.mtu.Store(int64(c.MTU))
	}
	r.send.set(c.Send)
	r.receive.set(c.Receive)
	return r
}

// reaches reports whether isolation lets frames pass between two ports.
func (r *policy) reaches(to *policy) bool { return !r.isolated || !to.isolated }

// keeps reports whether an address may be learned behind the port.
func (r *policy) keeps(k key) bool {
	vlan, m := k.split()
	return !r.disconnected && vlan <= maxVLAN && r.vlans.carries(vlan) && r.guard.allows(m)
}

// Reconfigure changes what a port may do. Its Name, MAC, Priority, Private, Down, Failed and Closed stay.
// After an error nothing has changed.
func (p *Port) Reconfigure(c PortConfig) error { return p.MoveTo(p.policy.Load().sw, c) }

// MoveTo reconfigures a port like Reconfigure, and moves it to the switch s. Its owner stays connected. If the Group
// changes, the owner sees the link go down and up, so that a guest asks DHCP again.
func (p *Port) MoveTo(s *Switch, c PortConfig) error {
	c.Name, c.MAC = p.Name(), p.policy.Load().guard.mac
	if err := c.check(); err != nil {
		return err
	}
	if last := p.policy.Load(); last.group != c.Group && !last.disconnected && !c.Disconnected {
		c.Disconnected = true
		if err := p.change(newPolicy(s, c)); err != nil {
			return err
		}
		c.Disconnected = false
	}
	return p.change(newPolicy(s, c))
}

func (p *Port) change(next *policy) error {
	last, err := p.replacePolicy(next)
	if err != nil || !p.up.Load() {
		return err
	}
	if last.disconnected || last.vlans != next.vlans || last.sw != next.sw {
		p.Announce()
	}
	if last.disconnected != next.disconnected {
		p.linkChanged()
	}
	return nil
}

// changes serializes all changes of policies. They are the only code that holds the locks of two switches, so these
// cannot deadlock.
var changes sync.Mutex

func (p *Port) replacePolicy(next *policy) (last *policy, err error) {
	changes.Lock()
	defer changes.Unlock()
	from, to := p.lock(), next.sw
	defer from.mu.Unlock()
	if from != to {
		to.mu.Lock()
		defer to.mu.Unlock()
	}
	if p.up.Load() {
		if err := to.checkMACFree(p, next); err != nil {
			return nil, err
		}
	}
	moves := from != to && !p.closed
	if moves {
		from.forget(p)
		from.removePort(p)
	}
	last = p.policy.Swap(next)
	if moves {
		to.addPort(p)
	} else if last.promiscuous != next.promiscuous {
		to.listPromiscuous()
	}
	if p.up.Load() {
		to.own(p)
	}
	return last, nil
}

// checkMACFree refuses a policy whose MAC another port has in one of its VLANs. The lock is held.
func (s *Switch) checkMACFree(p *Port, r *policy) error {
	m := r.guard.mac
	for _, other := range *s.ports.Load() {
		if o := other.policy.Load(); other != p && other.up.Load() && m != (ether.MAC{}) && o.guard.mac == m && o.vlans.overlap(&r.vlans) {
			return fmt.Errorf("port %q: port %q has the MAC %v too; take that one down first", p.Name(), other.Name(), m)
		}
	}
	return nil
}

// own makes a port's MAC its own in all its VLANs, and forgets the addresses that its policy does
// not allow. Entries that stay valid are not touched, so their frames flow on. The lock is held.
func (s *Switch) own(p *Port) {
	r := p.policy.Load()
	mac := r.guard.mac
	var fixed []key
	if mac != (ether.MAC{}) {
		fixed = append(fixed, keyOf(r.vlans.untagged, mac))
		if r.vlans.isTrunk() {
			fixed = append(fixed, keyOf(taggedVLANs, mac))
		}
	}
	for _, k := range fixed {
		if !slices.Contains(p.fixed, k) {
			s.table.add(k, p, true, 0)
		}
	}
	p.fixed = fixed
	s.table.remove(func(e *entry) bool {
		vlan, m := e.key.split()
		if e.fixed {
			return e.port.Load() == p && !slices.Contains(fixed, e.key)
		}
		return len(fixed) > 0 && m == mac && r.vlans.carries(vlan) || e.port.Load() == p && !r.keeps(e.key)
	})
}

// forget drops all addresses of a port. The lock is held.
func (s *Switch) forget(p *Port) {
	p.fixed = nil
	s.table.remove(func(e *entry) bool { return e.port.Load() == p })
}
