package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control/keys/acmecert"
)

func acmeRoutes(r *routes, m *acmecert.Manager) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/acme", "get-acme", "Show the ACME account, and the certificate that this node renews"),
		func(context.Context, *nothing) (*body[v1.ACME], error) { return bodyOf(m.Status(), nil) })
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/acme/account", "register-acme", "Create or replace the ACME account of all nodes"),
		func(ctx context.Context, in *body[v1.NewACMEAccount]) (*body[v1.Applied], error) {
			return bodyOf(m.Register(ctx, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/acme/account", "unregister-acme", "Deactivate the ACME account, which ends all renewals"),
		func(ctx context.Context, _ *nothing) (*body[v1.Applied], error) { return bodyOf(m.Unregister(ctx)) })
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/acme/certificate", "order-certificate", "Order a certificate for this node, which then renews it")),
		func(ctx context.Context, in *body[v1.ACMEOrder]) (*body[v1.Task], error) {
			return taskBody(m.Order(userOf(ctx).Name, in.Body))
		})
}
