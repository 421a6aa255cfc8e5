package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// ACME groups the requests for certificates from an ACME server.
type ACME struct{ c *Client }

// ACME returns the requests for ACME accounts and certificates.
func (c *Client) ACME() ACME { return ACME{c} }

// Get describes the account and the node's certificate.
func (a ACME) Get(ctx context.Context) (v1.ACME, error) { return Get[v1.ACME](ctx, a.c, "/v1/acme") }

// Register creates or replaces the account.
func (a ACME) Register(ctx context.Context, account v1.NewACMEAccount) (v1.Applied, error) {
	return call[v1.Applied](ctx, a.c, http.MethodPut, "/v1/acme/account", "", account)
}

// Unregister deactivates and deletes the account.
func (a ACME) Unregister(ctx context.Context) (v1.Applied, error) {
	return call[v1.Applied](ctx, a.c, http.MethodDelete, "/v1/acme/account", "", nil)
}

// Order starts a task that obtains a certificate. From then on the node renews
// it.
func (a ACME) Order(ctx context.Context, o v1.ACMEOrder) (v1.Task, error) {
	return call[v1.Task](ctx, a.c, http.MethodPost, "/v1/acme/certificate", "", o)
}
