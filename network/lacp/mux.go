package lacp

import "time"

// muxState is the state of the mux machine.
type muxState uint8

const (
	detached muxState = iota
	waiting
	attached
	collecting
	distributing
)

// nextMux is the state that the mux machine goes to. ready says that no selected port waits.
func (p *port) nextMux(ready bool) muxState {
	inSync := p.selected == inAggregator && p.partner.Flags.Has(Synchronization)
	bothCollect := inSync && p.partner.Flags.Has(Collecting)
	switch {
	case p.mux == detached && p.selected != unselected:
		return waiting
	case p.mux == waiting && p.selected == unselected, p.mux == attached && p.selected != inAggregator:
		return detached
	case p.mux == waiting && p.selected == inAggregator && ready, p.mux == collecting && !inSync:
		return attached
	case p.mux == attached && inSync, p.mux == distributing && !bothCollect:
		return collecting
	case p.mux == collecting && bothCollect:
		return distributing
	}
	return p.mux
}

// stepMux makes one transition, if there is one.
func (p *port) stepMux(now time.Time, ready bool) (moved bool) {
	next := p.nextMux(ready)
	if next == p.mux {
		return false
	}
	p.mux = next
	p.actor.Flags.set(Synchronization, next >= attached)
	p.actor.Flags.set(Collecting, next >= collecting)
	p.actor.Flags.set(Distributing, next == distributing)
	if next == waiting {
		p.waitWhile.start(now, aggregateWait)
	} else {
		p.waitWhile.stop()
		p.ntt = true
	}
	return true
}

// resume puts a new port into the state that the last start has left. The partner knows no better, unless its timeout is
// over. Then its next LACPDU takes the port out of the aggregation.
func (p *port) resume(now time.Time) {
	p.actor.Flags.set(Synchronization|Collecting|Distributing, true)
	p.recordPDU(now, *p.Partner, p.actor)
	p.selected, p.mux = inAggregator, distributing
}
