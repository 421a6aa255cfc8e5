package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func acknowledgementRoutes(r *routes, c *control.Control) {
	const path = "/v1/alerts/acknowledgements/{id}"
	add(r, v1.RoleOperate, operation(http.MethodPut, path, "acknowledge-alert", "Note that somebody knows of an open alert, until that clears or gets worse"),
		func(ctx context.Context, in *struct {
			ID   string `path:"id" maxLength:"32"`
			Body v1.NewAcknowledgement
		}) (*body[v1.Applied], error) {
			a, done, err := c.Alerts.Acknowledge(ctx, userOf(ctx).Name, in.ID, in.Body)
			noteAlert(ctx, a)
			if err == nil && in.Body.Comment != "" {
				addAuditDetail(ctx, "comment="+string(encoded(in.Body.Comment)))
			}
			return bodyOf(done, err)
		})
	add(r, v1.RoleOperate, operation(http.MethodDelete, path, "unacknowledge-alert", "Withdraw the acknowledgement of an alert"),
		func(ctx context.Context, in *identified) (*body[v1.Applied], error) {
			a, done, err := c.Alerts.Unacknowledge(ctx, in.ID)
			noteAlert(ctx, a)
			return bodyOf(done, err)
		})
}

// noteAlert names an alert in the audit log, which outlasts the alert's ID. a is empty if there is none.
func noteAlert(ctx context.Context, a v1.Alert) {
	if a.ID != "" {
		noteAudit(ctx, a.Object, "alert="+a.ID+" kind="+a.Kind+" severity="+a.Severity)
	}
}
