package proxy

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Facts implements peers.Checks.
func (p peer) Facts(ctx context.Context) (v1.CheckFacts, error) {
	return call[v1.CheckFacts](ctx, p, http.MethodGet, "/v1/cluster/check/facts", nil)
}

// Probe implements peers.Checks.
func (p peer) Probe(ctx context.Context, x v1.Probes) ([]v1.PingResult, error) {
	return call[[]v1.PingResult](ctx, p, http.MethodPost, "/v1/cluster/check/pings", x)
}

// Beacons implements peers.Checks.
func (p peer) Beacons(ctx context.Context, b v1.Beacons) ([]v1.BeaconsHeard, error) {
	return call[[]v1.BeaconsHeard](ctx, p, http.MethodPost, "/v1/cluster/check/beacons", b)
}
