package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func sharedRoutes(r *routes, c *control.Control) {
	const path = "/v1/cluster/settings"
	add(r, v1.RoleView, operation(http.MethodGet, path, "get-cluster-settings", "Export the networks, SANs and pools that the cluster defines for all nodes"),
		func(context.Context, *nothing) (*body[v1.Settings], error) { return bodyOf(c.Shared.Get()) })
	add(r, v1.RoleAdminister, operation(http.MethodPut, path, "apply-cluster-settings", "Replace the cluster's networks, SANs and pools, on all nodes"),
		func(ctx context.Context, in *struct {
			Change
			DryRun bool `query:"dry-run" doc:"only report what would change"`
			Body   v1.NewSettings
		}) (*body[v1.SharedChanges], error) {
			done, err := c.Shared.Apply(ctx, userOf(ctx), []byte(in.Body.Text), in.check, in.DryRun)
			var changes []v1.SettingsChange
			for _, x := range done.Changes {
				if x.Node == done.Changes[0].Node && !in.DryRun {
					changes = append(changes, x.SettingsChange)
				}
			}
			noteChanges(ctx, changes)
			return bodyOf(done, err)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, path+"/check", "check-cluster-settings", "For other nodes: list what these definitions would change on this node"),
		func(_ context.Context, in *body[v1.NewSettings]) (*body[v1.SharedChanges], error) {
			return bodyOf(c.Shared.Check([]byte(in.Body.Text)))
		})
}
