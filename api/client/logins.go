package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Logins groups the requests for the LDAP and OIDC directories whose users may
// log in, and for the client's own session.
type Logins struct{ c *Client }

// Logins returns the requests for directories and sessions.
func (c *Client) Logins() Logins { return Logins{c} }

// List describes the directories.
func (l Logins) List(ctx context.Context) ([]v1.DirectoryStatus, error) {
	return Get[[]v1.DirectoryStatus](ctx, l.c, "/v1/logins")
}

// Set adds or replaces a directory.
func (l Logins) Set(ctx context.Context, name string, d v1.Directory) (v1.Applied, error) {
	return call[v1.Applied](ctx, l.c, http.MethodPut, "/v1/logins/"+url.PathEscape(name), "", d)
}

// Delete removes a directory.
func (l Logins) Delete(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, l.c, http.MethodDelete, "/v1/logins/"+url.PathEscape(name), "", nil)
}

// Test has the node connect to a directory. If user is not empty, the node also
// looks that user up.
func (l Logins) Test(ctx context.Context, name, user string) (v1.DirectoryUser, error) {
	return call[v1.DirectoryUser](ctx, l.c, http.MethodPost, "/v1/logins/"+url.PathEscape(name)+"/test", "", v1.DirectoryTest{User: user})
}

// Login begins a session with a password, and returns a token for Config.Token.
// The token is valid only on this node.
func (l Logins) Login(ctx context.Context, login v1.Login) (token string, err error) {
	text, _ := json.Marshal(login) // it has only strings
	r, err := l.c.request(ctx, http.MethodPost, "/v1/login", bytes.NewReader(text))
	if err != nil {
		return "", err
	}
	r.Header.Set("Content-Type", "application/json")
	a, err := l.c.send(r)
	if err != nil {
		return "", err
	}
	defer a.Body.Close()
	if cookies := a.Cookies(); len(cookies) == 1 {
		return v1.SessionTokenPrefix + cookies[0].Value, nil
	}
	return "", errors.New("the node has sent no session")
}

// Session describes the client's user.
func (l Logins) Session(ctx context.Context) (v1.Session, error) {
	return Get[v1.Session](ctx, l.c, "/v1/session")
}

// Logout ends the session of the client's token.
func (l Logins) Logout(ctx context.Context) error {
	return l.c.Do(ctx, http.MethodPost, "/v1/logout", "", nil, nil)
}
