package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func networkRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/nics", "list-nics", "List the machine's NICs"),
		func(_ context.Context, _ *nothing) (*body[[]v1.NIC], error) {
			return list(c.Host.NICs()), nil
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/networks", "list-networks", "List the networks and who is plugged into them"),
		func(_ context.Context, _ *nothing) (*body[[]v1.Network], error) {
			return list(c.Host.Networks()), nil
		})
}
