package alert

import (
	"cmp"
	"slices"

	"ringo/api/bundle"
	"ringo/api/v1"
)

// maxBatch is the maximum number of events in a message.
const maxBatch = 200

// queue is a ledger whose events this node delivers.
type queue struct {
	name, source string
	*ledger
}

func (e *Engine) queue(name, source string) queue {
	l, _ := e.store.ledger(name)
	return queue{name, source, e.withAcknowledgements(l)}
}

// batch holds the next events for a receiver. They may be delivered in several
// messages.
type batch struct {
	events []v1.AlertEvent
	after  []cursor // the receiver's cursor after each event
	end    cursor   // the cursor after the whole batch, including events that the receiver does not want
}

// isNews reports whether a new receiver should hear of an open alert now.
func (a *openAlert) isNews() bool { return !a.Unconfirmed && !a.Ended && a.Acknowledged.User == "" }

// newCursor returns the cursor of a new receiver.
func (l *ledger) newCursor() cursor {
	c := cursor{Seq: l.Last, New: true}
	for _, a := range l.Open {
		if !a.isNews() {
			c.Withheld = append(c.Withheld, a.ID)
		}
	}
	return c
}

// release removes an alert from Withheld, and reports whether it was there. Copies of the cursor keep it.
func (c *cursor) release(id string) bool {
	i := slices.Index(c.Withheld, id)
	if i >= 0 {
		c.Withheld = slices.Concat(c.Withheld[:i], c.Withheld[i+1:])
	}
	return i >= 0
}

// batch returns the events that receiver r needs after the cursor at. They start with the open alerts that r has
// missed: because r is new, because their events were dropped, or because they were withheld.
func (l *ledger) batch(at cursor, r bundle.Receiver) (b batch) {
	wants := func(severity string) bool { return severity == critical || severity != "" && r.Severity != critical }
	add := func(e v1.AlertEvent, after cursor) { b.events, b.after = append(b.events, e), append(b.after, after) }
	open := slices.SortedFunc(slices.Values(l.Open), func(a, b openAlert) int { return cmp.Compare(a.Seq, b.Seq) })
	for _, a := range open {
		switch {
		case !wants(a.Told), slices.Contains(at.Withheld, a.ID):
		case at.New && a.Seq > at.Open && a.Seq <= at.Seq:
			add(a.raised(), cursor{Seq: at.Seq, New: true, Open: a.Seq, Withheld: at.Withheld})
		case a.Seq > at.Seq && a.Seq <= l.Dropped:
			add(a.raised(), cursor{Seq: a.Seq, Withheld: at.Withheld})
		}
	}
	b.end = cursor{Seq: max(at.Seq, l.Dropped), Withheld: at.Withheld}
	for _, a := range open {
		// An alert with a later Seq has an event of its own below.
		if a.isNews() && a.Seq <= b.end.Seq && wants(a.Told) && b.end.release(a.ID) {
			add(a.raised(), b.end)
		}
	}
	for _, e := range l.Events {
		if e.Seq <= at.Seq || len(b.events) >= maxBatch {
			continue
		}
		b.end.Seq = e.Seq
		withheld := b.end.release(e.ID)
		wanted := slices.Contains(e.To, r.Name) || len(e.To) == 0 && wants(e.Severity)
		if e.Silenced || !wanted || withheld && e.Event == v1.AlertCleared {
			continue
		}
		if e.Event == v1.AlertEscalated && (withheld || r.Severity == critical) { // this receiver never got the warning
			e.Event = v1.AlertRaised
		}
		add(e.AlertEvent, b.end)
	}
	return b
}

// raised returns the event that tells a receiver of an alert which it has missed.
func (a *openAlert) raised() v1.AlertEvent {
	e := v1.AlertEvent{Alert: a.Alert, Event: v1.AlertRaised, Time: a.Since}
	e.Unconfirmed, e.Ended, e.Acknowledged = false, false, v1.Acknowledgement{}
	return e
}

// cursorAfter returns the receiver's cursor after the first n events.
func (b *batch) cursorAfter(n int) cursor {
	if n == len(b.events) {
		return b.end
	}
	return b.after[n-1]
}
