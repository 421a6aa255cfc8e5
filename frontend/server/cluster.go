package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func clusterRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleView, filtered(operation(http.MethodGet, "/v1/cluster", "get-cluster", "Show the cluster: its nodes and all their VMs")),
		func(ctx context.Context, _ *nothing) (*body[v1.Cluster], error) {
			all, err := c.Overview.Get(ctx, userOf(ctx))
			return bodyOf(clusterFor(userOf(ctx), all), err)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster", "create-cluster", "Make a cluster that has only this node"),
		func(_ context.Context, in *struct{ Body v1.NewCluster }) (*nothing, error) {
			return nil, c.Cluster.Create(in.Body.Name)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/join", "join-cluster", "Have this node join the cluster of another one"),
		func(ctx context.Context, in *struct{ Body v1.JoinCluster }) (*nothing, error) {
			return nil, c.Cluster.Join(ctx, userOf(ctx), in.Body.Member)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/leave", "leave-cluster", "Have this node leave its cluster"),
		func(ctx context.Context, in *struct{ Body v1.LeaveCluster }) (*nothing, error) {
			return nil, c.Cluster.Leave(ctx, in.Body.Force)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/members", "invite-member", "For other nodes: be taken into the cluster"),
		func(ctx context.Context, in *struct{ Body v1.NewMember }) (*body[v1.Invitation], error) {
			return bodyOf(c.Cluster.Invite(ctx, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/cluster/members/{name}", "remove-member", "Take a node out of the cluster that is gone for good"),
		func(ctx context.Context, in *Named) (*nothing, error) {
			return nil, c.Cluster.Remove(ctx, in.Name)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/cluster/tie-break", "set-tie-break", "Give a cluster of two nodes a quorum disk"),
		func(ctx context.Context, in *struct{ Body v1.TieBreak }) (*nothing, error) {
			return nil, c.Cluster.SetQuorumDisk(ctx, userOf(ctx), in.Body)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/cluster/preferred-site", "prefer-site", "Name the site that goes on when the link between the sites is cut"),
		func(ctx context.Context, in *struct{ Body v1.PreferredSite }) (*nothing, error) {
			return nil, c.Cluster.PreferSite(ctx, in.Body.Site)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/cluster/failover", "set-failover", "Set for the loss of how many nodes the cluster keeps room"),
		func(ctx context.Context, in *struct{ Body v1.Failover }) (*nothing, error) {
			return nil, c.Cluster.SetFailover(ctx, in.Body.Nodes)
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/cluster/drain", "drain-node", "Enter maintenance mode: migrate this node's HA VMs away, and place none on it until it is resumed")),
		func(ctx context.Context, in *struct{ Body v1.Drain }) (*body[v1.Task], error) {
			return taskBody(c.Maintenance.StartDrain(ctx, userOf(ctx), in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/resume", "resume-node", "End this node's maintenance"),
		func(ctx context.Context, _ *nothing) (*nothing, error) {
			return nil, c.Maintenance.Resume(ctx)
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/cluster/balance", "propose-balance", "Propose live migrations of HA VMs that balance the load"),
		func(ctx context.Context, _ *nothing) (*body[v1.Balance], error) {
			return bodyOf(c.Balancer.Propose(ctx, userOf(ctx)))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/cluster/balance", "balance-cluster", "Run the proposed live migrations, one after the other")),
		func(ctx context.Context, in *struct{ Change }) (*body[v1.Task], error) {
			return taskBody(c.Balancer.Start(ctx, userOf(ctx), in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vms/{name}/protect", "protect-vm", "Give a VM that is off to the cluster, which starts it again if its node is lost"),
		func(ctx context.Context, in *struct {
			Named
			Change
			Body v1.Protect
		}) (*body[v1.VM], error) {
			return bodyOf(c.HA.Protect(ctx, in.Name, in.Body, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vms/{name}/unprotect", "unprotect-vm", "Make a VM of the cluster that is off this node's own"),
		func(ctx context.Context, in *struct {
			Named
			Change
		}) (*body[v1.VM], error) {
			return bodyOf(c.HA.Unprotect(ctx, in.Name, in.check))
		})
}
