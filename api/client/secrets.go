package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Secrets are the passwords and keys with which the nodes reach other servers.
type Secrets struct{ c *Client }

// Secrets returns them.
func (c *Client) Secrets() Secrets { return Secrets{c} }

// List describes them, without their values.
func (s Secrets) List(ctx context.Context) ([]v1.Secret, error) {
	return Get[[]v1.Secret](ctx, s.c, "/v1/secrets")
}

// Set adds or replaces one.
func (s Secrets) Set(ctx context.Context, name, value string) (v1.Applied, error) {
	return call[v1.Applied](ctx, s.c, http.MethodPut, "/v1/secrets/"+url.PathEscape(name), "", v1.NewSecret{Value: value})
}

// Delete removes one.
func (s Secrets) Delete(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, s.c, http.MethodDelete, "/v1/secrets/"+url.PathEscape(name), "", nil)
}
