package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func secretRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/secrets", "list-secrets", "List the secrets, without their values"), listing(c.Secrets.List))
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/secrets/{name}", "set-secret", "Set a secret on all nodes of the cluster"),
		func(ctx context.Context, in *namedBody[v1.NewSecret]) (*body[v1.Applied], error) {
			return bodyOf(c.Secrets.Set(ctx, userOf(ctx), in.Name, in.Body.Value))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/secrets/{name}", "delete-secret", "Delete a secret that is not in use"),
		func(ctx context.Context, in *Named) (*body[v1.Applied], error) {
			return bodyOf(c.Secrets.Delete(ctx, in.Name))
		})
}
