package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"ringo/control/outbound"
	"ringo/internal/locked"
)

// discoveryTime is how long a provider's description and its keys are used before they are read again.
const discoveryTime = 15 * time.Minute

// provider is an OIDC provider as it has described itself.
type provider struct {
	*oidc.Provider
	client *http.Client
	hosts  providerHosts
	source [4]string // the issuer, the other hosts, the CA and the proxy
	read   time.Time
	offers struct {
		Keys        string   `json:"jwks_uri"`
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

func (d directory) source() [4]string {
	return [4]string{d.OIDC, strings.Join(d.Hosts, ","), d.CA, d.Proxy}
}

func (d directory) cached() *provider {
	d.manager.mu.Lock()
	defer d.manager.mu.Unlock()
	if p := d.provider; p != nil && p.source == d.source() && time.Since(p.read) < discoveryTime {
		return p
	}
	return nil
}

func (d directory) discover(ctx context.Context) (_ *provider, err error) {
	issuer, err := url.Parse(d.OIDC)
	if err != nil {
		return nil, err
	}
	hosts := providerHosts{d.outbound(), append([]string{issuer.Host}, d.Hosts...)}
	p := &provider{hosts: hosts, source: d.source(), read: time.Now(), client: &http.Client{
		Transport: hosts, Timeout: timeout,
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
	if err := cmp.Or(hosts.check(p.Endpoint().TokenURL), hosts.check(p.offers.Keys)); err != nil {
		return nil, err
	}
	d.manager.mu.Lock()
	defer d.manager.mu.Unlock()
	d.provider = p
	return p, nil
}

func (d directory) testProvider(ctx context.Context) error {
	p, err := d.discover(ctx)
	if err != nil {
		return err
	}
	tokensFail := locked.Get(&d.manager.mu, func() bool { return d.tokensFail })
	if tokensFail { // a wrong client secret does not show in the discovery document
		return d.testTokens(ctx, p)
	}
	_, err = d.oauth(p, "")
	return err
}

// testTokens tests the token endpoint with a bogus refresh token. A working endpoint authenticates the client, and
// then rejects the token.
func (d directory) testTokens(ctx context.Context, p *provider) error {
	err := d.tokenError(d.sendBogusToken(ctx, p), true)
	if IsDenied(err) {
		return nil
	}
	return err
}

// testClient tests the provider, and whether it accepts the client's ID and secret. The regular probes do not ask
// that, since it would fill the provider's log with failed requests.
func (d directory) testClient(ctx context.Context) error {
	if err := d.testProvider(ctx); err != nil {
		return err
	}
	p, err := d.discovered(ctx)
	if err != nil {
		return err
	}
	err = d.sendBogusToken(ctx, p)
	answer, answered := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !answered:
		return err
	case answer.ErrorCode == "invalid_client" || answer.ErrorCode == "unauthorized_client": // RFC 6749, section 5.2
		return fmt.Errorf("the provider refuses the client's ID or secret: %w", d.tokenError(err, true))
	}
	return nil // providers differ in how they reject the token itself
}

// sendBogusToken asks the token endpoint to renew a refresh token that it has never issued.
func (d directory) sendBogusToken(ctx context.Context, p *provider) error {
	c, err := d.oauth(p, "")
	if err != nil {
		return err
	}
	_, err = c.TokenSource(oidc.ClientContext(ctx, p.client), &oauth2.Token{RefreshToken: "ringo-test"}).Token()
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
		if len(p.offers.Scopes) > 0 { // GitLab, Google and Cognito refuse a scope that they do not list
			listed := p.offers.Scopes
			if !slices.Contains(listed, "profile") && !slices.Contains(listed, "email") { // the list need not be complete
				listed = append([]string{"profile", "email"}, listed...)
			}
			scopes = slices.DeleteFunc(scopes, func(s string) bool { return !slices.Contains(listed, s) })
		}
		if slices.Contains(p.offers.Scopes, "groups") { // only if listed: Entra ID refuses it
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

// providerHosts reaches the hosts of a definition by HTTPS, and no others. It bounds each response.
type providerHosts struct {
	outbound outbound.Config
	hosts    []string
}

// check refuses an endpoint on a host that only the provider has named.
func (t providerHosts) check(endpoint string) error {
	u, err := url.Parse(endpoint)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(t.hosts, func(h string) bool {
		return strings.EqualFold(strings.TrimSuffix(h, ":443"), strings.TrimSuffix(u.Host, ":443"))
	}) {
		return fmt.Errorf("it has an endpoint on %.100q; if that is right, list it in the directory's hosts", u.Host)
	}
	return nil
}

func (t providerHosts) RoundTrip(q *http.Request) (*http.Response, error) {
	if err := t.check(q.URL.String()); err != nil {
		return nil, err
	}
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

// tokenError rewords an error of the token endpoint, omitting the response, which may echo the request's secrets.
// It also records whether the endpoint works, so call it after a success too.
func (d directory) tokenError(err error, renewal bool) error {
	e, ok := errors.AsType[*oauth2.RetrieveError](err)
	// Dex answers invalid_request for a refresh token that is no longer valid.
	refused := ok && (e.ErrorCode == "invalid_grant" || renewal && (e.ErrorCode == "invalid_request" || e.ErrorCode == "access_denied"))
	if ok || err == nil {
		locked.Do(&d.manager.mu, func() { d.tokensFail = ok && !refused })
	}
	switch {
	case !ok:
		return err
	case refused:
		return Denied("the provider does not accept the login, or not any more")
	}
	return fmt.Errorf("the token endpoint answers %d %.40q", e.Response.StatusCode, e.ErrorCode)
}
