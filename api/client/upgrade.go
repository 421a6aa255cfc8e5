package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Finalize makes the upgrade of a cluster, or of a standalone node, final.
func (c Cluster) Finalize(ctx context.Context, f v1.Finalize) (v1.Finalization, error) {
	return call[v1.Finalization](ctx, c.c, http.MethodPost, "/v1/cluster/finalize", "", f)
}
