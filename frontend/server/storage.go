package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func storageRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/disks", "list-disks", "List the machine's disks with their partitions, and the LUNs of its SANs"),
		func(ctx context.Context, _ *nothing) (*body[[]v1.Disk], error) {
			return list(c.Host.Disks(ctx)), nil
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/sans", "list-sans", "Log in at the portals of each SAN, and list its LUNs"),
		func(ctx context.Context, _ *nothing) (*body[[]v1.SANStatus], error) {
			return list(c.Host.SANs(ctx)), nil
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/disks/release", "release-lun", "Remove the reservations from a LUN that no VM uses"),
		func(ctx context.Context, in *body[v1.ReleaseLUN]) (*nothing, error) {
			return nil, c.Cluster.ReleaseLUN(ctx, in.Body.LUN)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/disks/{name}/wipe", "wipe-disk", "Destroy the pool or the settings on a disk or partition that is not in use"),
		func(_ context.Context, in *struct {
			Name string `path:"name" maxLength:"255" doc:"any name that the list of disks has"`
		}) (*nothing, error) {
			return nil, c.Host.WipeDisk(in.Name)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/disks/{name}/locate", "locate-disk", "Switch the light at a disk's slot on or off"),
		func(_ context.Context, in *struct {
			Name string `path:"name" maxLength:"255" doc:"any name that the list of disks has, or had for a disk that was removed"`
			Body v1.LocateDisk
		}) (*nothing, error) {
			return nil, c.Host.LocateDisk(in.Name, in.Body.On)
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/pools", "list-pools", "List the pools of volumes, of the node or of its cluster"),
		func(ctx context.Context, in *clusterWide) (*body[[]v1.Pool], error) {
			if !in.Cluster {
				return list(c.Volumes.Pools()), nil
			}
			all, missing := c.Lists.Pools(ctx, userOf(ctx))
			markPartial(ctx, missing)
			return list(all), nil
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/pools/{name}/create", "create-pool", "Create a plain pool on its device"),
		func(_ context.Context, in *struct {
			Named
			Body v1.NewPool `required:"false"`
		}) (*body[v1.Pool], error) {
			return bodyOf(c.Volumes.CreatePool(in.Name, in.Body.Erase))
		})
}
