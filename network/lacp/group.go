package lacp

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"ringo/network/ether"
)

// Config describes the actor.
type Config struct {
	System ether.MAC
	Fast   bool // asks the partner for an LACPDU each second, not each 30
	Links  []Link
	// Changed gets the status of all links after each change, before the partner is told of it.
	Changed func([]Status)
}

// Link is a NIC.
type Link struct {
	MAC  ether.MAC
	Up   func() bool
	Send func(frame []byte) // must not wait
	// Reserve links are not aggregated with the others, and are used only if none of those works.
	Reserve bool
	// Partner is nil unless the link was aggregated with it before the node's live restart. It then goes on at once.
	Partner *Info
}

// State says why a link is in the bond or not.
type State uint8

// The states.
const (
	Down        State = iota
	NoPartner         // no LACPDUs arrive
	Looped            // the actor's own arrive
	Standby           // another LAG has the aggregator
	Negotiating       // the partner is not in sync or does not collect, or the link waits for others
	Aggregated
)

// Status describes one link. The actor's flags say whether frames are to be taken from it (Collecting) and sent on it
// (Distributing).
type Status struct {
	State          State
	Actor, Partner Info
}

// Individual reports whether the link has waited for a partner in vain, and may serve as a plain one.
func (s Status) Individual() bool {
	return s.State == NoPartner && s.Actor.Flags&(Defaulted|Expired) == Defaulted
}

const (
	systemPriority = 0xFFFF // the lowest: the switch decides which links it takes
	portPriority   = 0x8000
	actorKey       = 1
	// backlog is how many PDUs of a link wait at most.
	backlog = 8
)

// Group runs LACP on the links of one bond.
type Group struct {
	ports   []*port
	changed func([]Status)
	wake    chan struct{}
	status  atomic.Pointer[[]Status]
	chosen  lagID // has the aggregator
}

// New makes a group, which does nothing before Run. Links are numbered from 0, as in c.
func New(c Config) *Group {
	g := &Group{changed: c.Changed, wake: make(chan struct{}, 1)}
	for i, l := range c.Links {
		p := &port{Link: l, arrived: make(chan pdu, backlog), lacpdus: make(limit, lacpdusPerSecond), markers: make(limit, markersPerSecond)}
		p.actor = Info{
			SystemPriority: systemPriority, System: c.System, Key: actorKey + uint16(oneIf(l.Reserve)),
			PortPriority: portPriority, Port: uint16(i + 1), Flags: Activity | Aggregation,
		}
		p.actor.Flags.set(ShortTimeout, c.Fast)
		p.recordDefault()
		if l.Partner != nil {
			p.resume(time.Now())
			g.chosen = p.lagID()
		}
		g.ports = append(g.ports, p)
	}
	status := make([]Status, len(g.ports))
	g.status.Store(&status)
	return g
}

// Receive takes a frame that has come by a link, and ignores it unless it is a PDU. It never
// waits: what comes too fast is dropped.
func (g *Group) Receive(link int, f *ether.Frame) {
	var p pdu
	if !p.read(f) {
		return
	}
	select {
	case g.ports[link].arrived <- p:
		g.notify()
	default:
	}
}

// LinkChanged is to be called after a link has gone up or down.
func (g *Group) LinkChanged(link int) {
	if p := g.ports[link]; !p.Up() {
		p.wasDown.Store(true)
	}
	g.notify()
}

func (g *Group) notify() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// Status describes the links. The caller must not change it.
func (g *Group) Status() []Status { return *g.status.Load() }

// Run runs the protocol until ctx is done.
func (g *Group) Run(ctx context.Context) {
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.wake:
		case <-next.C:
		}
		next.Reset(g.step(time.Now()))
	}
}

// step runs all machines, and says when it is needed again at the latest.
func (g *Group) step(now time.Time) time.Duration {
	for _, p := range g.ports {
		p.runReceive(now)
		for range len(p.arrived) {
			switch got := <-p.arrived; {
			case p.receive == disabled:
			case got.isMarker():
				p.respond(now, &got)
			default:
				p.recordPDU(now, got.info(atActor), got.info(atPartner))
			}
		}
	}
	g.settle(now)
	g.publish()
	sleep := slowPeriod
	for _, p := range g.ports {
		p.runPeriodic(now)
		p.transmit(now)
		sleep = p.sleep(now, sleep)
	}
	return sleep
}

func (g *Group) publish() {
	status := make([]Status, len(g.ports))
	for i, p := range g.ports {
		status[i] = Status{p.state(), p.actor, p.partner}
	}
	if !slices.Equal(status, g.Status()) {
		g.changed(status)
		g.status.Store(&status)
	}
}

func (p *port) state() State {
	switch {
	case p.receive == disabled:
		return Down
	case p.receive != current:
		return NoPartner
	case p.looped():
		return Looped
	case p.selected == standby:
		return Standby
	case p.mux != distributing:
		return Negotiating
	}
	return Aggregated
}
