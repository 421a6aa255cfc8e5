package server

import (
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/frontend/server/auth"
)

func (s *Server) loginRoutes(r *routes) {
	logins := s.control.Logins
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/logins", "list-logins", "List the LDAP and OIDC directories whose users may log in"), listing(logins.List))
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/logins/{name}", "set-login", "Add or replace a directory on all nodes of the cluster"),
		func(ctx context.Context, in *entryBody[v1.Directory]) (*body[v1.Applied], error) {
			var roles []string
			for _, g := range in.Body.Groups {
				roles = append(roles, g.Role+"="+g.Name)
			}
			noteAudit(ctx, in.Name, strings.Join(roles, "; "))
			return bodyOf(logins.Put(ctx, userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/logins/{name}", "delete-login", "Remove a directory; the sessions of its users end"),
		func(ctx context.Context, in *entryName) (*body[v1.Applied], error) {
			return bodyOf(logins.Delete(ctx, userOf(ctx), in.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/logins/{name}/test", "test-login", "Reach a directory from this node, and look a user up"),
		func(ctx context.Context, in *entryBody[v1.DirectoryTest]) (*body[v1.DirectoryUser], error) {
			return bodyOf(logins.Try(ctx, in.Name, in.Body.User))
		})
	add(r, v1.RoleMonitor, personal(operation(http.MethodPost, "/v1/session/token", "get-session-token", "Get a token that stands for a directory user's session, on this node")),
		func(ctx context.Context, _ *nothing) (*body[v1.SessionToken], error) {
			who := auth.From(ctx)
			if !who.External() || who.SessionToken() == "" {
				return nil, errcode.Conflict.Suggest("only a directory user's session has a token", remedy.CreateToken)
			}
			return bodyOf(v1.SessionToken{Token: who.SessionToken()}, nil)
		})

	// front serves these.
	methods := operation(http.MethodGet, methodsPath, "list-login-methods", "List the directories that a user can choose for the login")
	methods.Responses = map[string]*huma.Response{"200": {Description: "OK", Content: r.json([]v1.LoginMethod{})}}
	begin := operation(http.MethodGet, v1.OIDCPath("{name}"), "begin-oidc-login", "Send a browser to an OIDC provider")
	begin.Parameters = []*huma.Param{path("name")}
	begin.Responses = map[string]*huma.Response{"303": {Description: "to the provider, or back to the page"}}
	finish := operation(http.MethodGet, v1.OIDCRedirectPath("{name}"), "finish-oidc-login", "Take a browser back from an OIDC provider; this is the redirect address")
	finish.Parameters = []*huma.Param{path("name"), query("code", "the authorization code", huma.TypeString), query("state", "as the node has sent it", huma.TypeString)}
	finish.Responses = map[string]*huma.Response{"303": {Description: "to the page, with the session's cookie after a success"}}
	for _, op := range []*huma.Operation{&methods, &begin, &finish} {
		op.Security = []map[string][]string{}
		r.api.OpenAPI().AddOperation(op)
	}
}

// onlyLocal refuses a directory user what would outlast the directory's say, or belongs to the directory.
func onlyLocal(who *auth.Identity) error {
	if who.External() {
		return errcode.Forbidden.Suggest("a directory user has no tokens, password or one-time codes on the nodes", remedy.LogInByDirectory)
	}
	return nil
}
