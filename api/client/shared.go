package client

import (
	"context"
	"net/http"
	"strconv"

	"ringo/api/v1"
)

// Shared returns the networks, SANs and pools that the cluster defines for all nodes.
func (s Settings) Shared(ctx context.Context) (v1.Settings, error) {
	return Get[v1.Settings](ctx, s.c, "/v1/cluster/settings")
}

// ApplyShared replaces the settings that Shared returns. With dryRun it only
// checks the text.
func (s Settings) ApplyShared(ctx context.Context, version, text string, dryRun bool) (v1.SharedChanges, error) {
	return call[v1.SharedChanges](ctx, s.c, http.MethodPut, "/v1/cluster/settings?dry-run="+strconv.FormatBool(dryRun), version, v1.NewSettings{Text: text})
}

// NetworkChange returns the outcome of the last change of the node's networks.
func (s Settings) NetworkChange(ctx context.Context) (v1.NetworkChange, error) {
	return Get[v1.NetworkChange](ctx, s.c, "/v1/networks/change")
}
