package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func networkRenameRoute(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/networks/{name}/rename", "rename-network", "Rename a network on all nodes; its VMs keep their links"),
		func(ctx context.Context, in *struct {
			Named
			OnlyHere
			Body v1.NetworkRename
		}) (*body[v1.NetworkRenamed], error) {
			if in.Local {
				return bodyOf(v1.NetworkRenamed{}, c.NetworkRenames.RenameHere(ctx, userOf(ctx), in.Name, in.Body.Name))
			}
			return bodyOf(c.NetworkRenames.Rename(ctx, userOf(ctx), in.Name, in.Body.Name))
		})
}
