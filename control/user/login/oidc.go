package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// maxRefreshToken bounds what a session keeps, in bytes.
const maxRefreshToken = 16 << 10

// Flow is one login by the authorization code flow. Only the node and one browser may know its values in advance.
type Flow struct {
	Login                  string
	Redirect               string // the URL at which the node takes the code
	State, Nonce, Verifier string
}

func (m *Manager) findOIDC(name string) (directory, error) {
	d, err := m.find(name)
	if err == nil && d.OIDC == "" {
		err = ErrNoLogin
	}
	return d, err
}

// Begin returns the provider's URL to which the browser is sent.
func (m *Manager) Begin(ctx context.Context, f Flow) (string, error) {
	d, err := m.findOIDC(f.Login)
	if err != nil {
		return "", err
	}
	p := d.cached()
	if p == nil {
		err = d.ask(ctx, d.logins, queueTime, func(ctx context.Context) (err error) {
			p, err = d.discovered(ctx)
			return err
		})
		if err != nil {
			return "", err
		}
	}
	c, err := d.oauth(p, f.Redirect)
	var options []oauth2.AuthCodeOption
	for _, pair := range d.Parameters {
		name, value, _ := strings.Cut(pair, "=")
		options = append(options, oauth2.SetAuthURLParam(name, value))
	}
	return c.AuthCodeURL(f.State, append(options, oidc.Nonce(f.Nonce), oauth2.S256ChallengeOption(f.Verifier))...), err
}

// Finish redeems the code with which the browser has come back. With ErrNoGroup it also returns the grant,
// which has ended.
func (m *Manager) Finish(ctx context.Context, f Flow, code string) (*Grant, error) {
	d, err := m.findOIDC(f.Login)
	if err != nil {
		return nil, err
	}
	var a account
	s, began := new(oidcSession), time.Now()
	err = d.ask(ctx, d.logins, queueTime, func(ctx context.Context) (err error) {
		a, err = s.redeem(ctx, d, f, func(ctx context.Context, c *oauth2.Config) (*oauth2.Token, error) {
			return c.Exchange(ctx, code, oauth2.VerifierOption(f.Verifier))
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	g, err := d.grant(a, began, s.refresh)
	if err == ErrNoGroup {
		err = fmt.Errorf("%w: %s", err, a.received)
	}
	return g, err
}

// oidcSession is the node's session at a provider.
type oidcSession struct {
	subject      string // "" before the login
	refreshToken string
}

func (s *oidcSession) refresh(ctx context.Context, d directory) (account, error) {
	return s.redeem(ctx, d, Flow{}, func(ctx context.Context, c *oauth2.Config) (*oauth2.Token, error) {
		return c.TokenSource(ctx, &oauth2.Token{RefreshToken: s.refreshToken}).Token()
	})
}

// redeem gets tokens, and reads the user from the ID token. What that lacks comes from the UserInfo endpoint.
func (s *oidcSession) redeem(ctx context.Context, d directory, f Flow, get func(context.Context, *oauth2.Config) (*oauth2.Token, error)) (account, error) {
	p, err := d.discovered(ctx)
	if err != nil {
		return account{}, err
	}
	c, err := d.oauth(p, f.Redirect)
	if err != nil {
		return account{}, err
	}
	ctx = oidc.ClientContext(ctx, p.client)
	first := s.subject == ""
	t, err := get(ctx, c)
	answer, _ := errors.AsType[*oauth2.RetrieveError](err)
	switch err = d.tokenError(err, !first); {
	case !first && answer != nil && answer.Response.StatusCode == http.StatusInternalServerError && !IsDenied(err) && d.testTokens(ctx, p) == nil:
		return account{}, userFailure{err} // Dex answers with 500 for a disabled user
	case err != nil:
		return account{}, err
	case t.RefreshToken == "":
		return account{}, Denied("the provider gives no refresh token, without which the node cannot learn of a user's removal; " +
			"allow the client offline_access, and give the directory the parameter prompt=consent, for Google also access_type=offline")
	case len(t.RefreshToken) > maxRefreshToken:
		return account{}, errors.New("its refresh token is too long")
	}
	s.refreshToken = t.RefreshToken // store it at once: the previous token may already be invalid
	have := claims{}
	if raw, _ := t.Extra("id_token").(string); raw != "" || first { // a refresh may come without one
		if err := s.verify(ctx, p, d.Client, raw, f.Nonce, &have); err != nil {
			return account{}, err
		}
	}
	groups := cmp.Or(d.GroupsClaim, "groups")
	if have.at(groups) == nil && (have.at("_claim_names."+groups) != nil || have["hasgroups"] != nil) {
		return account{}, Denied("the user is in so many groups that the provider has left them out; have it send only the groups or roles of this application")
	}
	if (have.at(groups) == nil || first && have.name(d.NameFrom) == "") && p.hosts.check(p.UserInfoEndpoint()) == nil {
		if err := s.complete(ctx, p, t, have); err != nil {
			return account{}, err
		}
	}
	a, listed := account{name: cmp.Or(have.name(d.NameFrom), s.subject), id: s.subject}, have.strings(groups)
	a.received = have.describe(groups)
	for _, g := range d.Groups {
		if slices.Contains(listed, g.Name) {
			a.groups = append(a.groups, g.Name)
		}
	}
	return a, nil
}

// verify checks an ID token, and reads its claims.
func (s *oidcSession) verify(ctx context.Context, p *provider, client, raw, nonce string, into *claims) error {
	id, err := p.Verifier(&oidc.Config{ClientID: client}).Verify(ctx, raw)
	if err == nil {
		err = id.Claims(into)
	}
	switch party := into.text("azp"); {
	case err != nil:
		return fmt.Errorf("its ID token: %w", err)
	case party != "" && party != client:
		return Denied("the ID token is for another client")
	case s.subject == "" && id.Nonce != nonce:
		return Denied("the ID token is of another login")
	case id.Subject == "" || len(id.Subject) > 255 || s.subject != "" && id.Subject != s.subject:
		return ErrNoUser
	}
	s.subject = id.Subject
	return nil
}

// complete adds the claims of the UserInfo endpoint that the ID token lacks.
func (s *oidcSession) complete(ctx context.Context, p *provider, t *oauth2.Token, have claims) error {
	var more claims
	info, err := p.UserInfo(ctx, oauth2.StaticTokenSource(t))
	if err == nil {
		err = info.Claims(&more)
	}
	switch {
	case err != nil:
		return errors.New("its UserInfo endpoint: " + strings.ReplaceAll(err.Error(), t.AccessToken, "(token)"))
	case info.Subject != s.subject:
		return ErrNoUser
	}
	for name, value := range more {
		if have[name] == nil {
			have[name] = value
		}
	}
	return nil
}
