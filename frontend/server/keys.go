package server

import (
	"context"
	"fmt"
	"net/http"

	"ringo/api/v1"
)

func (s *Server) keyRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/keys", "list-keys", "Describe the certificate and CA of each member of the cluster, and its phase of a rotation"),
		func(ctx context.Context, q *v1.KeysQuery) (*body[[]v1.NodeKeys], error) {
			return list(s.control.Keys.List(ctx, userOf(ctx), *q)), nil
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/keys/{name}", "update-keys", "Install signed keys on this node, or on a witness of its cluster"),
		func(ctx context.Context, in *namedBody[v1.KeyUpdate]) (*body[v1.NodeKeys], error) {
			k, err := s.control.Keys.Update(ctx, in.Name, in.Body)
			if err == nil {
				noteAudit(ctx, in.Name, fmt.Sprintf("generation=%d certificate=%s", k.Generation, k.Certificate))
			}
			return bodyOf(k, err)
		})
}
