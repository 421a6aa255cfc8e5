package server

import (
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/keys"
	"ringo/api/server/auth"
	"ringo/api/v1"
	"ringo/control/fault"
)

// defaultTokenDays is a token's default lifetime.
const defaultTokenDays = 90

func (s *Server) accessRoutes(r *routes) {
	login := operation(http.MethodPost, "/v1/login", "login", "Log in with a password, and get a cookie")
	login.Security = []map[string][]string{}
	schema := func(v any) map[string]*huma.MediaType { return r.json(v) }
	login.RequestBody = &huma.RequestBody{Required: true, Content: schema(v1.Login{})}
	login.Responses = map[string]*huma.Response{
		"200": {Description: "logged in", Content: schema(v1.Session{})}, "default": {Description: "refused", Content: schema(v1.Error{})},
	}
	r.api.OpenAPI().AddOperation(&login) // front serves it

	add(r, v1.RoleView, operation(http.MethodGet, "/v1/session", "get-session", "Say who asks"),
		func(ctx context.Context, _ *nothing) (*body[v1.Session], error) {
			who := auth.From(ctx)
			b := v1.Session{User: who.Name, Role: who.Role, By: who.Method}
			if !who.Expires.IsZero() {
				b.Expires = &who.Expires
			}
			return &body[v1.Session]{b}, nil
		})
	logout := operation(http.MethodPost, "/v1/logout", "logout", "End the session")
	logout.Responses = map[string]*huma.Response{"204": {Description: "ended"}}
	r.stream(v1.RoleView, logout, func(w http.ResponseWriter, q *http.Request) {
		s.auth.EndSession(w, auth.From(q.Context()))
		w.WriteHeader(http.StatusNoContent)
	})
	add(r, v1.RoleView, operation(http.MethodPost, "/v1/tokens", "create-token", "Make a token for a program"), s.newToken)
}

func (s *Server) newToken(ctx context.Context, in *struct{ Body v1.NewToken }) (*body[v1.Token], error) {
	who := auth.From(ctx)
	if who.Method == auth.ByToken {
		return nil, fault.New(http.StatusForbidden, "a token makes no tokens", "log in with a password or a certificate")
	}
	role, days := in.Body.Role, in.Body.Days
	if role == "" {
		role = who.Role
	}
	if !keys.Allows(who.Role, role) {
		return nil, fault.New(http.StatusForbidden, who.Name+" has the role "+who.Role+", and asked for "+role, "")
	}
	if days == 0 {
		days = defaultTokenDays
	}
	end := time.Now().AddDate(0, 0, days).Truncate(time.Second)
	token := s.cfg.Keys.NewToken(s.cfg.Keys.User(who.Name), role, end)
	return &body[v1.Token]{v1.Token{Token: token, User: who.Name, Role: role, Expires: end}}, nil
}
