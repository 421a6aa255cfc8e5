package login

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"ringo/control/outbound"
)

// discoveryTime is how long a provider's description and its keys are used before they are read again.
const discoveryTime = 15 * time.Minute

// provider is an OIDC provider as it has described itself.
type provider struct {
	*oidc.Provider
	client *http.Client
	source [3]string // the issuer, the CA and the proxy
	read   time.Time
	offers struct {
		Scopes      []string `json:"scopes_supported"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	}
}

// discovered returns the provider's description, which it reads if need be.
func (d directory) discovered(ctx context.Context) (*provider, error) {
	if p := d.cached(); p != nil {
		return p, nil
	}
	return d.discover(ctx)
}

func (d directory) source() [3]string { return [3]string{d.OIDC, d.CA, d.Proxy} }

func (d directory) cached() *provider {
	d.manager.mu.Lock()
	defer d.manager.mu.Unlock()
	if p := d.provider; p != nil && p.source == d.source() && time.Since(p.read) < discoveryTime {
		return p
	}
	return nil
}

func (d directory) discover(ctx context.Context) (_ *provider, err error) {
	p := &provider{source: d.source(), read: time.Now(), client: &http.Client{
		Transport: httpsOnly{d.outbound()}, Timeout: timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	if p.Provider, err = oidc.NewProvider(oidc.ClientContext(ctx, p.client), d.OIDC); err != nil {
		return nil, err
	}
	if err := p.Claims(&p.offers); err != nil {
		return nil, err
	}
	if !strings.HasPrefix(p.Endpoint().AuthURL, "https://") {
		return nil, errors.New("its authorization endpoint is no https:// URL")
	}
	d.manager.mu.Lock()
	defer d.manager.mu.Unlock()
	d.provider = p
	return p, nil
}

func (d directory) testProvider(ctx context.Context) error {
	p, err := d.discover(ctx)
	if err == nil {
		_, err = d.oauth(p, "")
	}
	return err
}

// oauth configures the client.
func (d directory) oauth(p *provider, redirect string) (*oauth2.Config, error) {
	secret, err := d.secret()
	c := &oauth2.Config{ClientID: d.Client, ClientSecret: secret, Endpoint: p.Endpoint(), RedirectURL: redirect, Scopes: []string{oidc.ScopeOpenID}}
	// The library would try both ways, and so send a code or a refresh token twice.
	c.Endpoint.AuthStyle = oauth2.AuthStyleInHeader
	if methods := p.offers.AuthMethods; secret == "" || slices.Contains(methods, "client_secret_post") && !slices.Contains(methods, "client_secret_basic") {
		c.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	scopes := d.Scopes
	if len(scopes) == 0 {
		scopes = []string{"profile", "email", oidc.ScopeOfflineAccess}
		if slices.Contains(p.offers.Scopes, "groups") { // Entra ID refuses it
			scopes = append(scopes, "groups")
		}
	}
	for _, s := range scopes {
		if s != oidc.ScopeOpenID {
			c.Scopes = append(c.Scopes, s)
		}
	}
	return c, err
}

// httpsOnly reaches the issuer and the endpoints that it names, which may be on other hosts. It bounds each response.
type httpsOnly struct{ outbound outbound.Config }

func (t httpsOnly) RoundTrip(q *http.Request) (*http.Response, error) {
	origin := *q.URL
	origin.Scheme = "https" // the transport refuses any other
	q = q.Clone(q.Context())
	q.Close = true
	a, err := t.outbound.Transport(&origin).RoundTrip(q)
	if err == nil {
		a.Body = http.MaxBytesReader(nil, a.Body, maxAnswer)
	}
	return a, err
}

// tokenError words a failure of the token endpoint without its response, which may repeat the request.
func tokenError(err error) error {
	e, ok := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !ok:
		return err
	case e.ErrorCode == "invalid_grant":
		return Denied("the provider does not accept the login, or not any more")
	}
	return fmt.Errorf("the token endpoint answers %d %.40q", e.Response.StatusCode, e.ErrorCode)
}
