package server

import (
	"context"
	"net/http"
	"slices"

	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/frontend/server/auth"
)

// actions are the power actions, each with a route.
var actions = []struct {
	name, summary string
}{
	{v1.ActionStart, "Start a VM"},
	{v1.ActionShutdown, "Press a VM's power button: the guest shuts down, if it handles that"},
	{v1.ActionStop, "Power a VM off at once; the guest may lose data"},
	{v1.ActionReset, "Press a VM's reset button; the guest may lose data"},
	{v1.ActionPause, "Pause a VM"},
	{v1.ActionResume, "Resume a paused VM"},
	{v1.ActionNMI, "Send a non-maskable interrupt to every vCPU"},
}

// clusterWide is the input of a list that can cover the cluster.
type clusterWide struct {
	Cluster bool `query:"cluster" doc:"include the other members of the cluster"`
}

func vmRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleView, filtered(operation(http.MethodGet, "/v1/vms", "list-vms", "List the VMs of the node, or of its cluster")),
		func(ctx context.Context, in *struct {
			Cluster   bool `query:"cluster" doc:"include the other members of the cluster"`
			WithoutHA bool `query:"without-ha" doc:"leave out the HA VMs"`
		}) (*body[[]v1.VM], error) {
			var all []v1.VM
			u := userOf(ctx)
			switch {
			case in.Cluster:
				all = c.Locator.List(ctx, u)
			case in.WithoutHA:
				all = c.VMs.ListWithoutHA()
			default:
				all = c.VMs.List()
			}
			all = slices.DeleteFunc(all, func(v v1.VM) bool { return in.WithoutHA && v.Protected || !u.Sees(v.Latest().Tags) })
			for i := range all {
				all[i] = visible(ctx, all[i])
			}
			return list(all), nil
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/vm-changes", "list-vm-changes", "For other nodes: list this node's VMs, and describe those that have changed"),
		func(_ context.Context, in *struct {
			Since string `query:"since" doc:"the revision of an earlier answer"`
		}) (*body[v1.VMChanges], error) {
			return bodyOf(c.Locator.Lists.Changes(c.VMs.List(), in.Since), nil)
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/vms/{name}", "get-vm", "Show a VM with its counters"),
		func(ctx context.Context, in *Named) (*body[v1.VMDetails], error) {
			d, err := detailsOf(auth.From(ctx), c, in.Name)
			if err != nil {
				return nil, err
			}
			d.VM = visible(ctx, d.VM)
			d.AlsoOn = c.Locator.AlsoOn(userOf(ctx), &d.VM)
			return bodyOf(d, nil)
		})
	for _, a := range actions {
		add(r, v1.RoleOperate, operation(http.MethodPost, "/v1/vms/{name}/"+a.name, a.name+"-vm", a.summary),
			func(ctx context.Context, in *struct {
				Named
				Change
			}) (*body[v1.VM], error) {
				return bodyOf(c.Power.Act(ctx, userOf(ctx), in.Name, a.name, in.check))
			})
	}
	powerRoutes(r, c)
	guestRoutes(r, c)
	add(r, v1.RoleOperate, operation(http.MethodPut, "/v1/vms/{name}/memory", "resize-memory", "Ask a running guest to have more or less RAM, by hot-add"),
		func(ctx context.Context, in *struct {
			Named
			Change
			Body v1.MemorySize
		}) (*body[v1.VM], error) {
			if err := c.Owners.CheckResize(ctx, userOf(ctx), in.Name, in.Body.Size); err != nil {
				return nil, err
			}
			return bodyOf(c.VMs.ResizeMemory(in.Name, in.Body.Size, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vms/{name}/enroll-certificates", "enroll-certificates",
		"Give Secure Boot of a stopped VM Microsoft's certificates of 2023; BitLocker then asks for its recovery key unless it is suspended"),
		func(_ context.Context, in *struct {
			Named
			Change
			Body v1.EnrollCertificates
		}) (*body[v1.Enrollment], error) {
			return bodyOf(c.VMs.EnrollCertificates(in.Name, in.Body, in.check))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/vms/{name}/clone", "clone-vm", "Clone a VM, a snapshot or a template with its volumes; the clone is not started")),
		func(ctx context.Context, in *struct {
			Named
			Change
			Body v1.Clone
		}) (*body[v1.Task], error) {
			return taskBody(c.Migrations.StartClone(userOf(ctx), in.Name, in.Body, in.check))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/vms/{name}/disks/{disk}/move", "move-disk", "Move a VM's disk to a new volume, a LUN or a device, also while it runs")),
		func(ctx context.Context, in *struct {
			Named
			Change
			Disk int `path:"disk" minimum:"0" doc:"index in disks, from 0"`
			Body v1.DiskMove
		}) (*body[v1.Task], error) {
			return taskBody(c.VMs.StartDiskMove(userOf(ctx), in.Name, in.Disk, in.Body, in.check))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/vms/{name}/move-storage", "move-storage", "Move all volumes of a VM, with their snapshots, to a pool, also while it runs")),
		func(ctx context.Context, in *namedChange[v1.StorageMove]) (*body[v1.Task], error) {
			return taskBody(c.VMs.StartStorageMove(userOf(ctx), in.Name, in.Body, in.check))
		})
}

// detailsOf describes a VM with its counters. The state is unknown if the VM's node does not answer.
func detailsOf(who *auth.Identity, c *control.Control, name string) (v1.VMDetails, error) {
	if who.Lost != nil {
		return c.Locator.Describe(*who.Lost), nil
	}
	d, err := c.VMs.Details(name)
	c.Locator.MarkOwnerLost(&d.VM, who.Unheard)
	return d, err
}
