package alert

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"ringo/api/v1"
	"ringo/internal/vmid"
	"ringo/node/health"
)

// maxEvents bounds a ledger's history, and with it each receiver's queue.
const maxEvents = 500

// ledger has the alerts that one writer has raised. It is stored as JSON. One that was loaded is not changed.
type ledger struct {
	Open   []openAlert `json:"open,omitempty"`
	Events []event     `json:"events,omitempty"` // the oldest first
	// Last is the Seq of the newest event. Dropped is the Seq of the newest event that was removed from Events.
	Last    int64 `json:"last,omitempty"`
	Dropped int64 `json:"dropped,omitempty"`

	// Epoch is the cluster's epoch up to which its ledger has the failovers.
	Epoch uint64 `json:"epoch,omitempty"`
	// Receivers names the node's receivers. Only a node's own ledger has them.
	Receivers []string `json:"receivers,omitempty"`
	// Marks say how far the Reporter has come.
	Marks map[string]int64 `json:"marks,omitempty"`
}

// openAlert is an alert that is raised, and not cleared. A node of release 0.4 or earlier ignores its Advice,
// Unconfirmed and Ended, and drops them when it writes the ledger.
type openAlert struct {
	v1.Alert
	// Told is the highest severity that was queued for the receivers, and Seq identifies that event. Told stays
	// empty while the alert is silenced.
	Told    string    `json:"told,omitempty"`
	Seq     int64     `json:"seq,omitempty"`
	Written time.Time `json:"written"` // when its text was last updated
	// Problems is the largest number of problems that the alert has covered at once. It is 0 if release 0.3 stored
	// the alert.
	Problems int `json:"problems,omitempty"`
}

type event struct {
	// Seq ascends. It follows the clock, so that a cursor stays valid if a ledger is lost.
	Seq int64 `json:"seq"`
	v1.AlertEvent
	To []string `json:"to,omitempty"` // see Notice.To
}

// key identifies an alert.
type key struct{ kind, object, node string }

func keyOf(a v1.Alert) key { return key{a.Kind, objectByID(a.Object, a.VMID), a.Node} }

// objectByID returns an object in a form that a rename of its VM does not change, and that no namesake shares.
func objectByID(object, id string) string {
	if id == "" {
		return object
	}
	return health.WithVM(object, vmid.ID(id).Selector())
}

func (l *ledger) clone() *ledger {
	next := *l
	next.Open, next.Events = slices.Clone(l.Open), slices.Clone(l.Events)
	return &next
}

func (l *ledger) has(k key) bool {
	return slices.ContainsFunc(l.Open, func(a openAlert) bool { return keyOf(a.Alert) == k })
}

// record appends an event, and returns it. An event has no Advice, since receivers show only its text.
func (l *ledger) record(what string, a v1.Alert, now time.Time) *event {
	a.Advice, a.Unconfirmed, a.Ended = v1.Advice{}, false, false
	l.Last = max(l.Last+1, now.UnixMilli())
	if a.ID == "" {
		sum := sha256.Sum256(fmt.Append(nil, keyOf(a), l.Last))
		a.ID = fmt.Sprintf("%x", sum[:8])
	}
	l.keep(maxEvents - 1)
	l.Events = append(l.Events, event{Seq: l.Last, AlertEvent: v1.AlertEvent{Alert: a, Event: what, Time: stamp(now)}})
	return &l.Events[len(l.Events)-1]
}

// keep drops all but the newest n events.
func (l *ledger) keep(n int) {
	if gone := len(l.Events) - n; gone > 0 {
		l.Dropped, l.Events = l.Events[gone-1].Seq, l.Events[gone:]
	}
}

// clears counts how often an alert was cleared since a time.
func (l *ledger) clears(k key, since time.Time) (n int) {
	for _, e := range l.Events {
		if e.Event == v1.AlertCleared && e.Time.After(since) && keyOf(e.Alert) == k {
			n++
		}
	}
	return n
}

func stamp(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }
