package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Secrets groups the requests for the passwords and keys with which the nodes
// log in to other servers.
type Secrets struct{ c *Client }

// Secrets returns the requests for secrets.
func (c *Client) Secrets() Secrets { return Secrets{c} }

// List describes the secrets, without their values.
func (s Secrets) List(ctx context.Context) ([]v1.Secret, error) {
	return Get[[]v1.Secret](ctx, s.c, "/v1/secrets")
}

// Set adds or replaces a secret.
func (s Secrets) Set(ctx context.Context, name, value string) (v1.Applied, error) {
	return call[v1.Applied](ctx, s.c, http.MethodPut, "/v1/secrets/"+url.PathEscape(name), "", v1.NewSecret{Value: value})
}

// Delete removes a secret.
func (s Secrets) Delete(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, s.c, http.MethodDelete, "/v1/secrets/"+url.PathEscape(name), "", nil)
}
