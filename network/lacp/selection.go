package lacp

import (
	"slices"
	"time"
)

// selected is the standard's variable of that name.
type selected uint8

const (
	unselected selected = iota
	standby             // its LAG does not have the aggregator
	inAggregator
)

// lagID is the same for links that can be aggregated.
type lagID struct {
	partner Info
	reserve bool
}

func (p *port) lagID() lagID {
	id := lagID{p.partner, p.Reserve}
	id.partner.Flags &= Aggregation
	if p.partner.Flags.Has(Aggregation) { // else it is an individual link
		id.partner.PortPriority, id.partner.Port = 0, 0
	}
	return id
}

// hasPartner reports whether the port hears another system now.
func (p *port) hasPartner() bool { return p.receive == current && !p.looped() }

// rank orders the LAGs: the greatest gets the aggregator. Links whose partner is in sync count
// before those that only hear one, and a tie changes nothing.
func (g *Group) rank(id lagID) []int {
	inSync, links := 0, 0
	for _, p := range g.ports {
		if p.hasPartner() && p.lagID() == id {
			links++
			inSync += oneIf(p.partner.Flags.Has(Synchronization))
		}
	}
	preferred := oneIf(!id.reserve)
	return []int{min(inSync, preferred), inSync, min(links, preferred), links, oneIf(id == g.chosen)}
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// runSelection is the selection logic. A port that is unselected has to detach first.
func (g *Group) runSelection() {
	best := g.chosen
	for _, p := range g.ports {
		if p.hasPartner() && slices.Compare(g.rank(p.lagID()), g.rank(best)) > 0 {
			best = p.lagID()
		}
	}
	g.chosen = best
	for _, p := range g.ports {
		switch {
		case p.selected == unselected && (p.mux != detached || !p.hasPartner()):
		case p.lagID() == best:
			p.selected = inAggregator
		default:
			p.selected = standby
		}
	}
}

// ready reports whether all ports that wait for the aggregator have waited long enough.
func (g *Group) ready(now time.Time) bool {
	return !slices.ContainsFunc(g.ports, func(p *port) bool {
		return p.selected == inAggregator && p.mux <= waiting && !p.waitWhile.expired(now)
	})
}

// settle runs the selection logic and the mux machines until nothing changes.
func (g *Group) settle(now time.Time) {
	for moved := true; moved; {
		g.runSelection()
		moved = false
		ready := g.ready(now)
		for _, p := range g.ports {
			moved = p.stepMux(now, ready) || moved
		}
	}
}
