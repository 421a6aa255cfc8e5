package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func checkRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/networks/{name}/ping", "ping", "Test the path from the node to a host on a network"),
		func(ctx context.Context, in *namedBody[v1.Ping]) (*body[v1.PingResult], error) {
			return bodyOf(c.Checker.Ping(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/check", "check-cluster", "Validate the cluster, or a node without one"),
		func(ctx context.Context, _ *nothing) (*body[v1.ClusterCheck], error) {
			return bodyOf(c.Checker.Check(ctx, userOf(ctx)))
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/cluster/check/facts", "get-check-facts", "For other nodes: describe this one"),
		func(ctx context.Context, _ *nothing) (*body[v1.CheckFacts], error) {
			return bodyOf(c.Checker.Facts(ctx))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/check/pings", "run-check-pings", "For other nodes: run pings"),
		func(ctx context.Context, in *body[v1.Probes]) (*body[[]v1.PingResult], error) {
			return bodyOf(c.Checker.Probe(ctx, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/check/beacons", "run-check-beacons", "For other nodes: test guests' VLANs"),
		func(ctx context.Context, in *body[v1.Beacons]) (*body[[]v1.BeaconsHeard], error) {
			return bodyOf(c.Checker.Beacons(ctx, in.Body))
		})
}
