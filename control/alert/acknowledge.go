package alert

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/alert/notify"
	"ringo/control/fault"
	"ringo/control/replicated"
	"ringo/internal/limits"
	"ringo/internal/release"
)

// orphanTime is how long an acknowledgement is kept without its alert, whose ledger may reach a node later.
const orphanTime = time.Hour

// acknowledgement is stored under the ID of its alert, apart from the ledger, which has a single writer. An alert
// that returns has a new ID, and so no acknowledgement.
type acknowledgement struct {
	v1.Acknowledgement
	// Severity and Problems say what the user has seen.
	Severity string `json:"severity"`
	Problems int    `json:"problems,omitempty"`
}

// acknowledgementOf returns the acknowledgement of an alert, unless the alert has got worse since.
func (e *Engine) acknowledgementOf(a *openAlert) (v1.Acknowledgement, bool) {
	x, ok := replicated.Decode[acknowledgement](e.acknowledgements, a.ID)
	if !ok || x.Severity != a.Severity || a.Problems > max(x.Problems, 1) {
		return v1.Acknowledgement{}, false
	}
	return x.Acknowledgement, true
}

func (e *Engine) isAcknowledged(a *openAlert) bool {
	_, ok := e.acknowledgementOf(a)
	return ok
}

// withAcknowledgements returns a copy of a ledger whose open alerts have their acknowledgements. It is not for storing.
func (e *Engine) withAcknowledgements(l *ledger) *ledger {
	shown := *l
	shown.Open = slices.Clone(l.Open)
	for i := range shown.Open {
		shown.Open[i].Acknowledged, _ = e.acknowledgementOf(&shown.Open[i])
	}
	return &shown
}

// findOpen returns the open alert with an ID.
func (e *Engine) findOpen(id string) (openAlert, error) {
	for _, q := range e.queues() {
		if i := slices.IndexFunc(q.Open, func(a openAlert) bool { return a.ID == id }); i >= 0 {
			return q.Open[i], nil
		}
	}
	return openAlert{}, errcode.NotFound.Suggest("there is no open alert "+limits.Quote(id), remedy.ListAlerts)
}

// Acknowledge notes that a user knows of an open alert, and returns that alert.
func (e *Engine) Acknowledge(ctx context.Context, user, id string, n v1.NewAcknowledgement) (v1.Alert, v1.Applied, error) {
	a, err := e.findOpen(id)
	if err == nil {
		err = e.cfg.Level().Require(release.Level05, "acknowledging an alert")
	}
	if err == nil && n.Comment != notify.Line(n.Comment, maxComment) {
		err = fault.Field("comment", "expected one line of at most %d bytes", maxComment)
	}
	if err != nil {
		return a.Alert, v1.Applied{}, err
	}
	x := acknowledgement{v1.Acknowledgement{User: user, Time: stamp(time.Now()), Comment: n.Comment}, a.Severity, a.Problems}
	text, _ := json.Marshal(x) // it cannot fail
	warnings, err := e.acknowledgements.Set(context.WithoutCancel(ctx), id, text)
	e.cfg.Changed()
	return a.Alert, v1.Applied{Warnings: warnings}, err
}

// Unacknowledge withdraws the acknowledgement of an open alert, and returns that alert.
func (e *Engine) Unacknowledge(ctx context.Context, id string) (v1.Alert, v1.Applied, error) {
	a, err := e.findOpen(id)
	if err != nil {
		return a.Alert, v1.Applied{}, err
	}
	if !e.isAcknowledged(&a) {
		return a.Alert, v1.Applied{}, errcode.NotFound.Suggest("the alert "+id+" is not acknowledged", remedy.ListAlerts)
	}
	defer e.cfg.Changed()
	return a.Alert, v1.Applied{Warnings: e.acknowledgements.Delete(context.WithoutCancel(ctx), id)}, nil
}

// expireAcknowledgements deletes the acknowledgements of alerts that are cleared.
func (e *Engine) expireAcknowledgements() {
	for id := range e.acknowledgements.All() {
		x, _ := replicated.Decode[acknowledgement](e.acknowledgements, id)
		if time.Since(x.Time) < orphanTime {
			continue
		}
		if _, err := e.findOpen(id); err != nil {
			e.acknowledgements.DeleteLater(id)
		}
	}
}
