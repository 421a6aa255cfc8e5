package server

import (
	"context"
	"net/http"
	"strings"

	"ringo/api/v1"
	"ringo/control"
	"ringo/control/cluster/overview"
)

func clusterRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleView, filtered(operation(http.MethodGet, "/v1/cluster", "get-cluster", "Show the cluster: its nodes and all their VMs")),
		func(ctx context.Context, in *struct {
			Since    string   `query:"since" doc:"the revision of an earlier answer of this node; see changes in the answer"`
			Loads    string   `query:"loads" doc:"with since: the VMs whose load is wanted, as NODE/NAME with commas between them"`
			Measures []string `query:"measures" enum:"cpu,read,written,received,sent" doc:"with since: the fields of the load that are wanted of all VMs"`
			Links    bool     `query:"links" doc:"with since: the links are wanted too"`
		}) (*body[v1.Cluster], error) {
			u := userOf(ctx)
			all, err := c.Overview.Get(ctx, u)
			if err == nil && len(u.Tags) == 0 { // else the changes would name VMs that the user must not see
				all = c.Overview.Since(all, in.Since, overview.Wanted{Loads: strings.Split(in.Loads, ","), Measures: in.Measures, Links: in.Links})
			}
			return bodyOf(clusterFor(u, all), err)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster", "create-cluster", "Create a cluster with this node as its only member"),
		func(_ context.Context, in *body[v1.NewCluster]) (*nothing, error) {
			return nil, c.Cluster.Create(in.Body.Name)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/join", "join-cluster", "Join this node to another node's cluster"),
		func(ctx context.Context, in *body[v1.JoinCluster]) (*nothing, error) {
			return nil, c.Cluster.Join(ctx, userOf(ctx), in.Body.Member)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/leave", "leave-cluster", "Leave the cluster"),
		func(ctx context.Context, in *body[v1.LeaveCluster]) (*nothing, error) {
			return nil, c.Cluster.Leave(ctx, in.Body.Force)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/members", "invite-member", "For other nodes: request membership"),
		func(ctx context.Context, in *body[v1.NewMember]) (*body[v1.Invitation], error) {
			return bodyOf(c.Cluster.Invite(ctx, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/cluster/members/{name}", "remove-member", "Remove a dead node from the cluster"),
		func(ctx context.Context, in *struct {
			Named
			Force bool `query:"force" doc:"also if the cluster loses VMs that could be recovered, or the only copy of a volume"`
		}) (*nothing, error) {
			return nil, c.Remover.Remove(ctx, in.Name, in.Force)
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/cluster/members/{name}/removal", "check-member-removal", "Show what the cluster loses with a node, or say why its removal would be refused"),
		func(ctx context.Context, in *Named) (*body[v1.Removal], error) {
			return bodyOf(c.Remover.Check(ctx, in.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/cluster/tie-break", "set-tie-break", "Set the quorum disk of a two-node cluster"),
		func(ctx context.Context, in *body[v1.TieBreak]) (*nothing, error) {
			return nil, c.Cluster.SetQuorumDisk(ctx, userOf(ctx), in.Body)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/cluster/preferred-site", "prefer-site", "Set the site that keeps quorum when the link between the sites is cut"),
		func(ctx context.Context, in *body[v1.PreferredSite]) (*nothing, error) {
			return nil, c.Cluster.PreferSite(ctx, in.Body.Site)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/cluster/failover", "set-failover", "Set the number of node failures for which capacity is reserved"),
		func(ctx context.Context, in *body[v1.Failover]) (*nothing, error) {
			return nil, c.Cluster.SetFailover(ctx, in.Body.Nodes)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/cluster/ha", "set-ha", "Suspend HA for a time, or end that"),
		func(ctx context.Context, in *body[v1.SetHA]) (*nothing, error) {
			return nil, c.HA.Set(ctx, in.Body)
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/cluster/members/{name}/poweron", "poweron-member", "Power a node on by Wake-on-LAN, and wait until it answers")),
		func(ctx context.Context, in *namedBody[v1.PowerOn]) (*body[v1.Task], error) {
			return taskBody(c.Waker.Start(userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/cluster/drain", "drain-node", "Enter maintenance mode: migrate this node's VMs away, and place none on it until it is resumed")),
		func(ctx context.Context, in *body[v1.Drain]) (*body[v1.Task], error) {
			return taskBody(c.Maintenance.StartDrain(ctx, userOf(ctx), in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/shutdown", "shut-down-cluster", "Shut all guests down in order and power all nodes off; what ran starts again with them"),
		func(ctx context.Context, in *body[v1.Shutdown]) (*body[v1.ShutdownPlan], error) {
			return bodyOf(c.Shutdown.Begin(ctx, userOf(ctx), in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/finalize", "finalize-upgrade", "Make the upgrade of the cluster final, or that of a node without one"),
		func(ctx context.Context, in *body[v1.Finalize]) (*body[v1.Finalization], error) {
			return bodyOf(c.Finalizer.Finalize(ctx, in.Body.DryRun))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/resume", "resume-node", "Leave maintenance mode"),
		func(ctx context.Context, _ *nothing) (*nothing, error) {
			return nil, c.Maintenance.Resume(ctx)
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/cluster/failback", "fail-back", "Leave maintenance mode, and migrate the VMs of this node's last drain or restart back")),
		func(ctx context.Context, _ *nothing) (*body[v1.Task], error) {
			return taskBody(c.Maintenance.StartFailback(ctx, userOf(ctx)))
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/cluster/balance", "propose-balance", "Propose live migrations of HA VMs that balance the load"),
		func(ctx context.Context, _ *nothing) (*body[v1.Balance], error) {
			return bodyOf(c.Balancer.Propose(ctx, userOf(ctx)))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/cluster/balance", "balance-cluster", "Run the proposed live migrations, one after the other")),
		func(ctx context.Context, in *struct{ Change }) (*body[v1.Task], error) {
			return taskBody(c.Balancer.Start(ctx, userOf(ctx), in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vms/{name}/protect", "protect-vm", "Turn HA on for a VM, also while it runs: it then fails over when its node is lost"),
		func(ctx context.Context, in *namedChange[v1.Protect]) (*body[v1.VM], error) {
			return bodyOf(c.HA.Protect(ctx, in.Name, in.Body, in.check))
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/vms/{name}/protection", "get-protection", "Show the priority and the placement rules of an HA VM"),
		func(_ context.Context, in *Named) (*body[v1.Protect], error) {
			return bodyOf(c.HA.Protection(in.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/vms/{name}/protection", "set-protection", "Replace the priority and the placement rules of an HA VM"),
		func(ctx context.Context, in *namedBody[v1.Protect]) (*nothing, error) {
			return nil, c.HA.SetProtection(ctx, in.Name, in.Body)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/cluster/balancing", "set-balancing", "Turn automatic balancing on or off"),
		func(ctx context.Context, in *body[v1.Balancing]) (*nothing, error) {
			return nil, c.Balancer.SetAuto(ctx, in.Body.Auto)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vms/{name}/unprotect", "unprotect-vm", "Turn HA off for a VM; one that is off stays on this node"),
		func(ctx context.Context, in *struct {
			Named
			Change
		}) (*body[v1.VM], error) {
			return bodyOf(c.HA.Unprotect(ctx, in.Name, in.check))
		})
}
