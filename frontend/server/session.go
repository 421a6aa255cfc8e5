package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/user/users"
	"ringo/frontend/server/auth"
)

func (s *Server) accessRoutes(r *routes) {
	login := operation(http.MethodPost, "/v1/login", "login", "Log in with a password, and get a cookie")
	login.Security = []map[string][]string{}
	login.RequestBody = &huma.RequestBody{Required: true, Content: r.json(v1.Login{})}
	login.Responses = map[string]*huma.Response{
		"200": {Description: "logged in", Content: r.json(v1.Session{})}, "default": {Description: "refused", Content: r.json(v1.Error{})},
	}
	r.api.OpenAPI().AddOperation(&login) // front serves it

	banner := operation(http.MethodGet, bannerPath, "get-banner", "Show the text that precedes a login")
	banner.Security = []map[string][]string{}
	banner.Responses = map[string]*huma.Response{"200": {Description: "the text", Content: r.json(v1.Banner{})}}
	r.api.OpenAPI().AddOperation(&banner) // front serves it

	s.sessionRoutes(r)
	add(r, v1.RoleMonitor, personal(operation(http.MethodGet, "/v1/session", "get-session", "Show the current user")),
		func(ctx context.Context, _ *nothing) (*body[v1.Session], error) {
			return bodyOf(auth.From(ctx).Describe(), nil)
		})
	logout := personal(operation(http.MethodPost, "/v1/logout", "logout", "End the session"))
	logout.Responses = map[string]*huma.Response{"204": {Description: "ended"}}
	r.stream(v1.RoleMonitor, logout, func(w http.ResponseWriter, q *http.Request) {
		s.auth.EndSession(w, auth.From(q.Context()))
		w.WriteHeader(http.StatusNoContent)
	})
	add(r, v1.RoleMonitor, personal(operation(http.MethodPut, "/v1/session/password", "change-password", "Choose a new password, which ends the user's sessions and tokens")), s.changePassword)
	add(r, v1.RoleMonitor, personal(operation(http.MethodPost, "/v1/session/totp", "propose-totp", "Generate a secret for one-time codes; nothing changes yet")),
		func(ctx context.Context, _ *nothing) (*body[v1.TOTPSecret], error) {
			secret, uri := keys.NewTOTP(auth.From(ctx).Name)
			return bodyOf(v1.TOTPSecret{Secret: secret, URI: uri}, nil)
		})
	add(r, v1.RoleMonitor, personal(operation(http.MethodPut, "/v1/session/totp", "set-totp", "Turn one-time codes on or off for the user's logins")), s.setTOTP)
}

func (s *Server) changePassword(ctx context.Context, in *body[v1.PasswordChange]) (*body[v1.AccessChange], error) {
	who := auth.From(ctx)
	if err := s.confirm(who, in.Body.Password, "", ""); err != nil {
		return nil, err
	}
	hash := keys.KeepPassword(in.Body.New)
	return bodyOf(s.updateConfirmed(ctx, who, func(u *keys.User) { u.SetPassword(hash) }))
}

func (s *Server) setTOTP(ctx context.Context, in *body[v1.TOTPChange]) (*body[v1.AccessChange], error) {
	who, c := auth.From(ctx), in.Body
	if who.TOTP && c.Secret != "" { // or the password alone would replace the second factor
		return nil, errcode.Conflict.New(who.Name+" has one-time codes already", "turn them off first")
	}
	if who.RequiresTOTP() && c.Secret == "" {
		return nil, errcode.Forbidden.New(who.Name+" must have one-time codes", "for a new phone, ask an administrator to reset them")
	}
	if err := s.confirm(who, c.Password, cmp.Or(c.Secret, who.Secret()), c.Code); err != nil {
		return nil, err
	}
	noteAudit(ctx, who.Name, map[bool]string{true: "on", false: "off"}[c.Secret != ""])
	return bodyOf(s.updateConfirmed(ctx, who, func(u *keys.User) { u.SetTOTP(c.Secret) }))
}

// updateConfirmed changes the user of a request, unless what confirm has checked is out of date.
func (s *Server) updateConfirmed(ctx context.Context, who *auth.Identity, f func(*keys.User)) (v1.AccessChange, error) {
	return s.control.Users.Update(users.WithGuard(ctx, func() error {
		if s.auth.CredentialsChanged(who) {
			return errAccessEnded
		}
		return nil
	}), who.Name, f)
}

// confirm has a user prove again who is at the keyboard. A refusal is not 401: the session is good.
func (s *Server) confirm(who *auth.Identity, password, secret, code string) error {
	if err := cmp.Or(onlyLocal(who), notByToken(who)); err != nil {
		return err
	}
	err := s.auth.Confirm(who, password, secret, code)
	if wait, ok := errors.AsType[auth.Throttled](err); ok {
		return errcode.TooMany.New(err.Error(), waitAdvice(wait))
	}
	switch {
	case errors.Is(err, auth.ErrPassword):
		return errcode.Forbidden.New("password: it is not the present one", "")
	case err != nil:
		return errcode.Forbidden.New("code: "+err.Error(), "look at the clocks of the app and of the node")
	}
	return nil
}

// notByToken keeps a token from getting credentials that outlast its revocation.
func notByToken(who *auth.Identity) error {
	if who.Method == auth.ByToken {
		return errcode.Forbidden.New("a token makes no tokens, users or passwords", "log in with a password or a certificate")
	}
	return nil
}
