package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Ping tests the path from the node to a host on one of its networks. A failed
// ping is reported in the result, not as an error.
func (n Node) Ping(ctx context.Context, network string, p v1.Ping) (v1.PingResult, error) {
	return call[v1.PingResult](ctx, n.c, http.MethodPost, "/v1/networks/"+url.PathEscape(network)+"/ping", "", p)
}

// Check validates the cluster, or a standalone node. Failed checks are reported
// as findings, not as an error.
func (c Cluster) Check(ctx context.Context) (v1.ClusterCheck, error) {
	return call[v1.ClusterCheck](ctx, c.c, http.MethodPost, "/v1/cluster/check", "", nil)
}
