package lacp

import "time"

// receiveState is the state of the receive machine.
type receiveState uint8

const (
	disabled  receiveState = iota // no link
	expired                       // the partner is late, or the link is new
	defaulted                     // there is no partner
	current
)

// runReceive is the receive machine's reaction to the link and to its timer. There is no
// port_moved: the selection ignores ports without a link, so their old partner holds nothing.
func (p *port) runReceive(now time.Time) {
	if lost := p.wasDown.Swap(false); lost || !p.Up() {
		p.receive = disabled
		p.partner.Flags.set(Synchronization, false)
		p.currentWhile.stop()
		p.periodic.stop()
	}
	late := p.currentWhile.expired(now)
	switch {
	case p.receive == disabled && p.Up(), p.receive == current && late:
		p.receive = expired
		p.partner.Flags.set(Synchronization, false)
		p.partner.Flags.set(ShortTimeout, true)
		p.actor.Flags.set(Expired, true)
		p.currentWhile.start(now, shortTimeout)
	case p.receive == expired && late:
		p.receive, p.selected = defaulted, unselected
		p.recordDefault()
		p.actor.Flags.set(Expired, false)
		p.currentWhile.stop()
	}
}

// recordDefault forgets the partner. The default one asks for the actor's own rate.
func (p *port) recordDefault() {
	p.partner = Info{Flags: p.actor.Flags & ShortTimeout}
	p.actor.Flags.set(Defaulted, true)
}

// recordPDU takes an LACPDU: what the partner says of itself, and how it sees the actor.
func (p *port) recordPDU(now time.Time, partner, view Info) {
	if !partner.matches(p.partner, Aggregation) {
		p.selected = unselected
	}
	if !view.matches(p.actor, Activity|ShortTimeout|Synchronization|Aggregation) {
		p.ntt = true
	}
	matched := view.matches(p.actor, Aggregation) || !partner.Flags.Has(Aggregation)
	maintained := (partner.Flags | view.Flags).Has(Activity)
	partner.Flags.set(Synchronization, partner.Flags.Has(Synchronization) && matched && maintained)
	p.receive, p.partner = current, partner
	p.actor.Flags.set(Defaulted|Expired, false)
	if p.actor.Flags.Has(ShortTimeout) {
		p.currentWhile.start(now, shortTimeout)
	} else {
		p.currentWhile.start(now, LongTimeout)
	}
}

// looped reports whether the link leads to the actor itself.
func (p *port) looped() bool { return p.receive == current && p.partner.System == p.actor.System }
