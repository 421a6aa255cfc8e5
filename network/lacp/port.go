package lacp

import (
	"sync/atomic"
	"time"
)

// The standard's timers and limits.
const (
	fastPeriod    = time.Second
	slowPeriod    = 30 * time.Second
	shortTimeout  = 3 * fastPeriod
	aggregateWait = 2 * time.Second
	// LongTimeout is how long a partner may be silent at the slow rate.
	LongTimeout = 3 * slowPeriod

	// A slow protocol sends at most 10 frames a second.
	lacpdusPerSecond = 3
	markersPerSecond = 10 - lacpdusPerSecond
)

// port has the state machines of one link. Only the group's goroutine uses it, but for the
// first two fields.
type port struct {
	arrived chan pdu
	wasDown atomic.Bool // the link was lost, even if it is back

	Link
	actor, partner Info
	receive        receiveState
	mux            muxState
	selected       selected
	ntt            bool // need to transmit

	currentWhile, waitWhile, periodic timer
	fast                              bool // the state of the periodic machine
	lacpdus, markers                  limit
}

// timer is when it runs out; the zero value is stopped.
type timer struct{ time.Time }

func (t *timer) start(now time.Time, d time.Duration) { t.Time = now.Add(d) }
func (t *timer) stop()                                { *t = timer{} }
func (t *timer) expired(now time.Time) bool           { return !t.IsZero() && !now.Before(t.Time) }

// limit allows len(limit) frames in any second. It holds when each may go, the earliest first.
type limit []time.Time

func (l limit) take(now time.Time) bool {
	if now.Before(l[0]) {
		return false
	}
	copy(l, l[1:])
	l[len(l)-1] = now.Add(time.Second)
	return true
}

// runPeriodic is the periodic transmission machine. The partner chooses the rate.
func (p *port) runPeriodic(now time.Time) {
	if p.receive == disabled {
		p.periodic.stop()
		p.ntt = false
		return
	}
	fast := p.partner.Flags.Has(ShortTimeout)
	switch {
	case p.periodic.IsZero(), p.periodic.expired(now), fast && !p.fast:
		p.ntt = true
	case fast == p.fast:
		return
	}
	p.fast = fast
	if fast {
		p.periodic.start(now, fastPeriod)
	} else {
		p.periodic.start(now, slowPeriod)
	}
}

// transmit is the transmit machine. An LACPDU that is over the limit waits.
func (p *port) transmit(now time.Time) {
	if p.ntt && p.lacpdus.take(now) {
		p.ntt = false
		p.Send(newLACPDU(p.MAC, p.actor, p.partner)[:])
	}
}

// respond is the marker responder.
func (p *port) respond(now time.Time, marker *pdu) {
	if p.markers.take(now) {
		p.Send(newMarkerResponse(p.MAC, marker)[:])
	}
}

// sleep shortens d to the time until the port's next timer runs out.
func (p *port) sleep(now time.Time, d time.Duration) time.Duration {
	for _, t := range [...]timer{p.currentWhile, p.waitWhile, p.periodic} {
		if t.After(now) {
			d = min(d, t.Sub(now))
		}
	}
	if p.ntt {
		d = min(d, p.lacpdus[0].Sub(now))
	}
	return d
}
