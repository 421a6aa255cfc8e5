package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
	"ringo/node/health"
)

func alertRoutes(r *routes, c *control.Control) {
	a := c.Alerts
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/alerts", "list-alerts", "List the open alerts of the cluster, and the recent events"),
		func(context.Context, *nothing) (*body[v1.Alerts], error) { return bodyOf(a.List(), nil) })
	acknowledgementRoutes(r, c)
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/alerts/silences", "list-silences", "List the silences that are in force"), listing(a.Silences.List))
	add(r, v1.RoleOperate, created(operation(http.MethodPost, "/v1/alerts/silences", "add-silence", "Keep some alerts from the receivers for a time")),
		func(ctx context.Context, in *body[v1.NewSilence]) (*body[v1.Silenced], error) {
			return bodyOf(a.Silences.Add(ctx, userOf(ctx).Name, in.Body))
		})
	add(r, v1.RoleOperate, operation(http.MethodDelete, "/v1/alerts/silences/{id}", "end-silence", "End a silence"),
		func(ctx context.Context, in *struct {
			ID string `path:"id"`
		}) (*body[v1.Applied], error) {
			return bodyOf(a.Silences.End(ctx, in.ID))
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/alerts/rules", "list-alert-rules", "List the rules for alerts on load"), listing(c.Thresholds.List))
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/alerts/rules/{name}", "set-alert-rule", "Add or replace a rule on all nodes of the cluster"),
		func(ctx context.Context, in *entryBody[v1.AlertRule]) (*body[v1.Applied], error) {
			return bodyOf(c.Thresholds.Put(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/alerts/rules/{name}", "delete-alert-rule", "Remove a rule"),
		func(ctx context.Context, in *entryName) (*body[v1.Applied], error) {
			return bodyOf(c.Thresholds.Delete(ctx, in.Name))
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/alerts/receivers", "list-receivers", "List the receivers of alerts"), listing(a.Receivers))
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/alerts/receivers/{name}", "get-receiver", "Get the definition of a receiver"),
		func(_ context.Context, in *entryName) (*body[v1.Receiver], error) { return bodyOf(a.Receiver(in.Name)) })
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/alerts/receivers/{name}", "set-receiver", "Add or replace a receiver on all nodes of the cluster"),
		func(ctx context.Context, in *entryBody[v1.Receiver]) (*body[v1.Applied], error) {
			return bodyOf(a.PutReceiver(ctx, userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/alerts/receivers/{name}", "delete-receiver", "Remove a receiver"),
		func(ctx context.Context, in *entryName) (*body[v1.Applied], error) {
			return bodyOf(a.DeleteReceiver(ctx, userOf(ctx), in.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/alerts/receivers/{name}/test", "test-receiver", "Send a test message from this node"),
		func(ctx context.Context, in *entryName) (*nothing, error) {
			return &nothing{}, a.TestReceiver(ctx, userOf(ctx), in.Name)
		})
}

func (s *Server) alertMetrics(e *exposition) {
	open := map[string]float64{}
	for _, a := range s.control.Alerts.List().Open {
		open[a.Severity]++
	}
	e.metric("ringo_alerts", "gauge", "Open alerts of the cluster, by severity.", "severity")
	for _, severity := range []health.Severity{health.Warning, health.Critical} {
		e.value(open[string(severity)], string(severity))
	}
	e.metric("ringo_alert_queue", "gauge", "Events of alerts that a receiver has yet to get.", "receiver")
	for _, r := range s.control.Alerts.Receivers() {
		e.value(float64(r.Queued), r.Name)
	}
}
