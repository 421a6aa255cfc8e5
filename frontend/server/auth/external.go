package auth

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control/user/login"
	"ringo/internal/panics"
	"ringo/internal/wait"
)

// sweepTime is the interval at which the sessions of directory users are looked through.
const sweepTime = 5 * time.Second

// External reports whether the user is one of a directory.
func (who *Identity) External() bool { return keys.IsExternal(who.Name) }

// SessionToken stands for the user's session in an Authorization header; "" without a session.
func (who *Identity) SessionToken() string {
	if who.session == "" {
		return ""
	}
	return v1.SessionTokenPrefix + who.session
}

// External runs a login at a directory within the limit for the client's address. That is apart from the one
// of local users, and no lock is held meanwhile, so a directory that hangs delays none of them.
func (a *Authenticator) External(from string, attempt func() (*login.Grant, error)) (*login.Grant, error) {
	address := ClientPrefix(from)
	// The try is paid for in advance, or parallel ones would be free.
	if wait := a.external.take(address, time.Now()); wait > 0 {
		return nil, Throttled(wait)
	}
	g, err := attempt()
	if err == nil || errors.Is(err, login.ErrBusy) {
		a.external.refund(address)
	}
	return g, err
}

// userOf is a directory user with the present rights, or why the grant has ended.
func userOf(g *login.Grant) (*keys.User, error) {
	role, tags, err := g.Rights()
	if err != nil {
		return nil, err
	}
	return &keys.User{Name: g.User, Role: role, Tags: tags}, nil
}

// byAssertion identifies a directory user whose request another node has forwarded.
func (a *Authenticator) byAssertion(token string) (*Identity, error) {
	x, err := a.keys().CheckAssertion(token, time.Now())
	if err != nil {
		return nil, err
	}
	who := identify(&keys.User{Name: x.Name, Role: x.Role, Tags: x.Tags}, ByToken)
	who.Expires, who.token = x.Expires, token
	return who, nil
}

// externalRevoked reports whether a directory user's token or session has
// ended, or has other rights than when the request began.
func (a *Authenticator) externalRevoked(who *Identity) bool {
	if who.Method == ByToken {
		_, err := a.keys().CheckAssertion(who.token, time.Now())
		return err != nil
	}
	now := a.use(who.session, time.Now())
	return now == nil || now.Role != who.Role || !slices.Equal(now.Tags, who.Tags)
}

// WatchExternal has the directories confirm their users' sessions until ctx ends. ended is told of each
// session that loses its access.
func (a *Authenticator) WatchExternal(ctx context.Context, ended func(user string, why error)) {
	panics.WithGroup(ctx, func(ctx context.Context, checks *panics.Group) { a.watchExternal(ctx, checks, ended) })
}

func (a *Authenticator) watchExternal(ctx context.Context, checks *panics.Group, ended func(user string, why error)) {
	for wait.Sleep(ctx, sweepTime) {
		for id, g := range a.grants() {
			if _, _, err := g.Rights(); err != nil {
				a.drop(id)
				ended(g.User, err)
			} else if check := g.Due(); check != nil {
				checks.Go(func() { check(ctx) })
			}
		}
	}
}

// grants maps the ID of each directory user's session to its grant. It omits
// sessions that have timed out.
func (a *Authenticator) grants() map[string]*login.Grant {
	a.mu.Lock()
	defer a.mu.Unlock()
	all, now := map[string]*login.Grant{}, time.Now()
	for id, s := range a.sessions {
		if s.grant != nil && now.Before(s.end()) {
			all[id] = s.grant
		}
	}
	return all
}
