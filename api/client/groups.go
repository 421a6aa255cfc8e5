package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Groups lists the local groups.
func (a Access) Groups(ctx context.Context) ([]v1.Group, error) {
	return Get[[]v1.Group](ctx, a.c, "/v1/groups")
}

// AddGroup adds a group.
func (a Access) AddGroup(ctx context.Context, g v1.Group) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodPost, "/v1/groups", g)
}

// ChangeGroup changes a group's role or members.
func (a Access) ChangeGroup(ctx context.Context, name string, c v1.GroupChange) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodPatch, "/v1/groups/"+url.PathEscape(name), c)
}

// RemoveGroup removes a group. Its members stay, and lose its role.
func (a Access) RemoveGroup(ctx context.Context, name string) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodDelete, "/v1/groups/"+url.PathEscape(name), nil)
}

// Roles lists the built-in and the custom roles, and all rights.
func (a Access) Roles(ctx context.Context) (v1.Roles, error) {
	return Get[v1.Roles](ctx, a.c, "/v1/roles")
}

// PutRole adds or replaces a custom role.
func (a Access) PutRole(ctx context.Context, name string, r v1.RoleDefinition) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodPut, "/v1/roles/"+url.PathEscape(name), r)
}

// RemoveRole removes a custom role that no group has.
func (a Access) RemoveRole(ctx context.Context, name string) (v1.AccessChange, error) {
	return a.change(ctx, http.MethodDelete, "/v1/roles/"+url.PathEscape(name), nil)
}
