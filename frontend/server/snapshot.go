package server

import (
	"context"
	"net/http"

	v1 "ringo/api/v1"
	"ringo/control"
)

// SnapshotName is the input of operations on one snapshot.
type SnapshotName struct {
	Named
	Snapshot string `path:"snapshot" maxLength:"63"`
}

func snapshotRoutes(r *routes, c *control.Control) {
	const all = "/v1/vms/{name}/snapshots"
	const one = all + "/{snapshot}"
	add(r, v1.RoleView, filtered(operation(http.MethodGet, "/v1/snapshots", "list-all-snapshots", "List the snapshots of all VMs of the node, or of its cluster, the oldest first")),
		func(ctx context.Context, in *clusterWide) (*body[[]v1.Snapshot], error) {
			snapshots, missing := c.Locator.Snapshots(ctx, userOf(ctx), in.Cluster)
			markPartial(ctx, missing)
			return list(snapshots), nil
		})
	add(r, v1.RoleView, operation(http.MethodGet, all, "list-snapshots", "List the snapshots of a VM, the oldest first"),
		func(_ context.Context, in *Named) (*body[[]v1.Snapshot], error) {
			return listOf(c.Snapshots.List(in.Name))
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/vms/{name}/snapshot-support", "get-snapshot-support", "Show whether a VM can have snapshots, and why not"),
		func(_ context.Context, in *Named) (*body[v1.SnapshotSupport], error) {
			return bodyOf(c.Snapshots.Support(in.Name))
		})
	add(r, v1.RoleOperate, accepted(operation(http.MethodPost, all, "take-snapshot", "Take a snapshot of a VM's definition and disks, and of its memory if it runs")),
		func(ctx context.Context, in *namedBody[v1.NewSnapshot]) (*body[v1.Task], error) {
			return taskBody(c.Snapshots.StartTake(userOf(ctx), in.Name, in.Body, c.VMs.Tags))
		})
	add(r, v1.RoleOwn, accepted(operation(http.MethodPost, one+"/revert", "revert-vm", "Revert a VM to a snapshot; its current state is lost")),
		func(ctx context.Context, in *SnapshotName) (*body[v1.Task], error) {
			to, err := c.Snapshots.Find(in.Name, in.Snapshot) // once, or a rename could swap the snapshot after its check
			if err != nil {
				return nil, err
			}
			keys, err := c.Owners.CheckRevert(ctx, userOf(ctx), in.Name, to)
			if err != nil {
				return nil, err
			}
			return taskBody(c.Snapshots.StartRevert(userOf(ctx), in.Name, to, keys))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, all+"/adopt", "adopt-snapshots", "Adopt the snapshots of deleted VMs of the same name"),
		func(_ context.Context, in *Named) (*nothing, error) {
			return nil, c.Snapshots.Adopt(in.Name)
		})
	add(r, v1.RoleOwn, operation(http.MethodPatch, one, "change-snapshot", "Rename a snapshot, or replace its notes"),
		func(ctx context.Context, in *struct {
			SnapshotName
			Body v1.SnapshotChange
		}) (*body[v1.Applied], error) {
			if err := c.Owners.CheckOwnSnapshot(userOf(ctx), in.Name, in.Snapshot); err != nil {
				return nil, err
			}
			warnings, err := c.Snapshots.Change(ctx, in.Name, in.Snapshot, in.Body)
			return bodyOf(v1.Applied{Warnings: warnings}, err)
		})
	add(r, v1.RoleOwn, operation(http.MethodDelete, one, "delete-snapshot", "Delete a snapshot; the VM stays as it is"),
		func(ctx context.Context, in *SnapshotName) (*nothing, error) {
			if err := c.Owners.CheckOwnSnapshot(userOf(ctx), in.Name, in.Snapshot); err != nil {
				return nil, err
			}
			return nil, c.Snapshots.Delete(in.Name, in.Snapshot)
		})
}
