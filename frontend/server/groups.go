package server

import (
	"context"
	"net/http"

	v1 "ringo/api/v1"
	"ringo/control/user/users"
	"ringo/frontend/server/auth"
)

func (s *Server) groupRoutes(r *routes) {
	m := s.control.Users
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/groups", "list-groups", "List the local groups of users"), listing(m.Groups))
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/groups", "create-group", "Add a group on all nodes of the cluster")),
		func(ctx context.Context, in *body[v1.Group]) (*body[v1.AccessChange], error) {
			if err := notByToken(auth.From(ctx)); err != nil {
				return nil, err
			}
			return bodyOf(m.AddGroup(granting(ctx), in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPatch, "/v1/groups/{name}", "change-group", "Change a group's role or members; open sessions follow at once"),
		func(ctx context.Context, in *namedBody[v1.GroupChange]) (*body[v1.AccessChange], error) {
			if err := notByToken(auth.From(ctx)); err != nil {
				return nil, err
			}
			return bodyOf(m.ChangeGroup(granting(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/groups/{name}", "delete-group", "Remove a group; its members lose its role"),
		func(ctx context.Context, in *Named) (*body[v1.AccessChange], error) {
			return bodyOf(m.RemoveGroup(granting(ctx), in.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/roles", "list-roles", "List the built-in and the custom roles, and the rights"),
		func(context.Context, *nothing) (*body[v1.Roles], error) { return bodyOf(m.Roles(), nil) })
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/roles/{name}", "set-role", "Add or replace a custom role on all nodes of the cluster"),
		func(ctx context.Context, in *namedBody[v1.RoleDefinition]) (*body[v1.AccessChange], error) {
			if err := notByToken(auth.From(ctx)); err != nil {
				return nil, err
			}
			return bodyOf(m.PutRole(granting(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/roles/{name}", "delete-role", "Remove a custom role that no group has"),
		func(ctx context.Context, in *Named) (*body[v1.AccessChange], error) {
			return bodyOf(m.RemoveRole(granting(ctx), in.Name))
		})
}

// granting returns the context of a request that changes the access of others, within the rights of its own user.
func granting(ctx context.Context) context.Context { return users.WithGranter(ctx, userOf(ctx)) }
