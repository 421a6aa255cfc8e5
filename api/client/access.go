package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/keys"
	"ringo/api/v1"
)

// Access groups the requests for users, tokens, certificates and the audit log.
// A change applies to all nodes of the cluster.
type Access struct{ c *Client }

// Access returns the requests for users, tokens, certificates and the audit
// log.
func (c *Client) Access() Access { return Access{c} }

// Users lists the users.
func (a Access) Users(ctx context.Context) ([]v1.User, error) {
	return Get[[]v1.User](ctx, a.c, "/v1/users")
}

// AddUser adds a user, with a generated password unless one is given.
func (a Access) AddUser(ctx context.Context, u v1.NewUser) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodPost, "/v1/users", u)
}

// ChangeUser changes a user.
func (a Access) ChangeUser(ctx context.Context, name string, c v1.UserChange) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodPatch, "/v1/users/"+url.PathEscape(name), c)
}

// RemoveUser removes a user.
func (a Access) RemoveUser(ctx context.Context, name string) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodDelete, "/v1/users/"+url.PathEscape(name), nil)
}

// Tokens lists the user's valid tokens. An administrator gets the tokens of all
// users.
func (a Access) Tokens(ctx context.Context) ([]v1.ListedToken, error) {
	return Get[[]v1.ListedToken](ctx, a.c, "/v1/tokens")
}

// RevokeToken revokes a token by its ID.
func (a Access) RevokeToken(ctx context.Context, id string) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodDelete, "/v1/tokens/"+url.PathEscape(id), nil)
}

// Certificates lists the TLS certificates for browsers.
func (a Access) Certificates(ctx context.Context) ([]v1.Certificate, error) {
	return Get[[]v1.Certificate](ctx, a.c, "/v1/certificates")
}

// SetCertificate adds or renews a certificate for browsers. pem holds the chain
// and the private key.
func (a Access) SetCertificate(ctx context.Context, pem string) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodPost, "/v1/certificates", v1.NewCertificate{PEM: pem})
}

// RemoveCertificate removes a certificate for browsers.
func (a Access) RemoveCertificate(ctx context.Context, name string) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodDelete, "/v1/certificates/"+url.PathEscape(name), nil)
}

// Audit returns the entries of the audit log that match q.
func (a Access) Audit(ctx context.Context, q v1.AuditQuery) (v1.Audit, error) {
	return Get[v1.Audit](ctx, a.c, "/v1/audit?"+q.Encode())
}

// Exchange sends changes of users to the node, which merges them with its own.
// The client must use the token from keys.Folder.SystemToken.
func (a Access) Exchange(ctx context.Context, changes keys.Directory) (keys.Exchange, error) {
	return call[keys.Exchange](ctx, a.c, http.MethodPost, "/v1/directory", "", keys.Exchange{Changes: changes})
}

// Keys describes the keys of the node, and of the other members of its cluster.
func (a Access) Keys(ctx context.Context) ([]v1.NodeKeys, error) {
	return Get[[]v1.NodeKeys](ctx, a.c, "/v1/keys")
}

// UpdateKeys sends an update from keys.Folder.Update to the node, or to a
// witness of its cluster.
func (a Access) UpdateKeys(ctx context.Context, name string, u v1.KeyUpdate) (v1.NodeKeys, error) {
	return call[v1.NodeKeys](ctx, a.c, http.MethodPut, "/v1/keys/"+url.PathEscape(name), "", u)
}

func (a Access) change(ctx context.Context, method, path string, in any) (v1.AccessChange, error) {
	return call[v1.AccessChange](ctx, a.c, method, path, "", in)
}
