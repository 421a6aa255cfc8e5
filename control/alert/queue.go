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
	return queue{name, source, l}
}

// batch holds the next events for a receiver. They may be delivered in several
// messages.
type batch struct {
	events []v1.AlertEvent
	after  []cursor // the receiver's cursor after each event
	end    cursor   // the cursor after the whole batch, including events that the receiver does not want
}

// batch returns the events that receiver r needs after the cursor at. They start with the open alerts that r has
// missed, because r is new or because their events were dropped.
func (l *ledger) batch(at cursor, r bundle.Receiver) (b batch) {
	wants := func(severity string) bool { return severity == critical || severity != "" && r.Severity != critical }
	add := func(e v1.AlertEvent, after cursor) { b.events, b.after = append(b.events, e), append(b.after, after) }
	for _, a := range slices.SortedFunc(slices.Values(l.Open), func(a, b openAlert) int { return cmp.Compare(a.Seq, b.Seq) }) {
		raised := (v1.AlertEvent{Alert: a.Alert, Event: v1.AlertRaised, Time: a.Since})
		switch {
		case !wants(a.Told):
		case at.New && a.Seq > at.Open && a.Seq <= at.Seq:
			add(raised, cursor{Seq: at.Seq, New: true, Open: a.Seq})
		case a.Seq > at.Seq && a.Seq <= l.Dropped:
			add(raised, cursor{Seq: a.Seq})
		}
	}
	b.end.Seq = max(at.Seq, l.Dropped)
	for _, e := range l.Events {
		if e.Seq <= at.Seq || len(b.events) >= maxBatch {
			continue
		}
		b.end.Seq = e.Seq
		if !e.Silenced && wants(e.Severity) {
			if e.Event == v1.AlertEscalated && r.Severity == critical { // this receiver never got the warning
				e.Event = v1.AlertRaised
			}
			add(e.AlertEvent, b.end)
		}
	}
	return b
}

// cursorAfter returns the receiver's cursor after the first n events.
func (b *batch) cursorAfter(n int) cursor {
	if n == len(b.events) {
		return b.end
	}
	return b.after[n-1]
}
