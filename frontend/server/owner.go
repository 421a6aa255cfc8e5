package server

import (
	"context"
	"net/http"

	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/frontend/server/auth"
)

func ownerRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleOwn, personal(operation(http.MethodGet, "/v1/session/quota", "get-quota", "Show the user's quota, and how much of it is used")),
		func(ctx context.Context, _ *nothing) (*body[v1.QuotaUsage], error) {
			return bodyOf(c.Owners.Usage(ctx, userOf(ctx)))
		})
	add(r, v1.RoleOwn, operation(http.MethodGet, vmPrefix+"/media", "list-media", "List the ISO images in the pools of a VM's node, and as share:SHARE/PATH those of the library"),
		func(ctx context.Context, in *Named) (*body[[]string], error) {
			if _, err := c.VMs.Find(in.Name); err != nil {
				return nil, err
			}
			all, partial := c.Owners.Media(ctx)
			markPartial(ctx, partial)
			return list(all), nil
		})
	add(r, v1.RoleOwn, operation(http.MethodGet, vmPrefix+"/backups", "list-vm-backups", "List a VM's backups on all targets, the newest first"),
		func(ctx context.Context, in *Named) (*body[[]v1.Backup], error) {
			v, err := findOrLost(ctx, c, in.Name)
			if err != nil {
				return nil, err
			}
			all, missing := c.Owners.Backups(ctx, userOf(ctx), &v)
			markPartial(ctx, missing)
			return list(all), nil
		})
	add(r, v1.RoleOwn, accepted(operation(http.MethodPost, vmPrefix+"/restore", "restore-in-place", "Replace a stopped VM by one of its backups; it keeps its tags, and its disks go to the trash")),
		func(ctx context.Context, in *namedBody[v1.RestoreInPlace]) (*body[v1.Task], error) {
			return taskBody(c.Owners.StartRestore(ctx, userOf(ctx), in.Name, in.Body))
		})
}

// findOrLost describes the VM of a request, also if this node stands in for its lost one.
func findOrLost(ctx context.Context, c *control.Control, name string) (v1.VM, error) {
	if lost := auth.From(ctx).Lost; lost != nil {
		return c.Locator.Describe(*lost).VM, nil
	}
	return c.VMs.Find(name)
}
