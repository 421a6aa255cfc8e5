package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Alerts groups the requests for the alerts of a cluster or a standalone node,
// and for their receivers and silences.
type Alerts struct{ c *Client }

// Alerts returns the requests for alerts.
func (c *Client) Alerts() Alerts { return Alerts{c} }

// List returns the open alerts and the recent events.
func (a Alerts) List(ctx context.Context) (v1.Alerts, error) {
	return Get[v1.Alerts](ctx, a.c, "/v1/alerts")
}

// Acknowledge notes that the user knows of an open alert.
func (a Alerts) Acknowledge(ctx context.Context, id string, n v1.NewAcknowledgement) (v1.Applied, error) {
	return call[v1.Applied](ctx, a.c, http.MethodPut, "/v1/alerts/acknowledgements/"+url.PathEscape(id), "", n)
}

// Unacknowledge withdraws an acknowledgement.
func (a Alerts) Unacknowledge(ctx context.Context, id string) (v1.Applied, error) {
	return call[v1.Applied](ctx, a.c, http.MethodDelete, "/v1/alerts/acknowledgements/"+url.PathEscape(id), "", nil)
}

// Silences lists the silences that are in force.
func (a Alerts) Silences(ctx context.Context) ([]v1.Silence, error) {
	return Get[[]v1.Silence](ctx, a.c, "/v1/alerts/silences")
}

// Silence keeps the matching alerts from the receivers for a time.
func (a Alerts) Silence(ctx context.Context, s v1.NewSilence) (v1.Silenced, error) {
	return call[v1.Silenced](ctx, a.c, http.MethodPost, "/v1/alerts/silences", "", s)
}

// EndSilence ends a silence early.
func (a Alerts) EndSilence(ctx context.Context, id string) (v1.Applied, error) {
	return call[v1.Applied](ctx, a.c, http.MethodDelete, "/v1/alerts/silences/"+url.PathEscape(id), "", nil)
}

// Rules lists the rules for alerts on load.
func (a Alerts) Rules(ctx context.Context) ([]v1.AlertRule, error) {
	return Get[[]v1.AlertRule](ctx, a.c, "/v1/alerts/rules")
}

// PutRule adds or replaces an alert rule.
func (a Alerts) PutRule(ctx context.Context, name string, r v1.AlertRule) (v1.Applied, error) {
	return call[v1.Applied](ctx, a.c, http.MethodPut, "/v1/alerts/rules/"+url.PathEscape(name), "", r)
}

// DeleteRule removes an alert rule.
func (a Alerts) DeleteRule(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, a.c, http.MethodDelete, "/v1/alerts/rules/"+url.PathEscape(name), "", nil)
}

// Receivers lists the receivers.
func (a Alerts) Receivers(ctx context.Context) ([]v1.ReceiverStatus, error) {
	return Get[[]v1.ReceiverStatus](ctx, a.c, "/v1/alerts/receivers")
}

// Receiver returns a receiver's definition.
func (a Alerts) Receiver(ctx context.Context, name string) (v1.Receiver, error) {
	return Get[v1.Receiver](ctx, a.c, "/v1/alerts/receivers/"+url.PathEscape(name))
}

// SetReceiver adds or replaces a receiver.
func (a Alerts) SetReceiver(ctx context.Context, name string, r v1.Receiver) (v1.Applied, error) {
	return call[v1.Applied](ctx, a.c, http.MethodPut, "/v1/alerts/receivers/"+url.PathEscape(name), "", r)
}

// DeleteReceiver removes a receiver.
func (a Alerts) DeleteReceiver(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, a.c, http.MethodDelete, "/v1/alerts/receivers/"+url.PathEscape(name), "", nil)
}

// Test has the node send a message to a receiver.
func (a Alerts) Test(ctx context.Context, name string) error {
	return a.c.Do(ctx, http.MethodPost, "/v1/alerts/receivers/"+url.PathEscape(name)+"/test", "", nil, nil)
}
