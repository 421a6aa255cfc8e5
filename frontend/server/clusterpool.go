package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

const poolPath = "/v1/pools/{name}"

func clusterPoolRoutes(r *routes, c *control.Control) {
	encryptionRoutes(r, c)
	add(r, v1.RoleView, operation(http.MethodGet, poolPath, "get-pool", "Show a pool; a cluster pool with its LUNs, their routes and its degraded volumes"),
		func(ctx context.Context, in *Named) (*body[v1.PoolDetails], error) {
			return bodyOf(c.Pools.Get(ctx, userOf(ctx), in.Name))
		})
	add(r, v1.RoleView, operation(http.MethodGet, poolPath+"/luns", "list-luns", "For other nodes: list the LUNs of a pool as this node knows them, without asking others"),
		func(_ context.Context, in *Named) (*body[[]v1.PoolLUN], error) {
			return list(c.Volumes.LUNs(in.Name)), nil
		})
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/pools", "create-cluster-pool", "Create a cluster pool from LUNs or the nodes' disks, or a local pool")),
		func(ctx context.Context, in *body[v1.NewClusterPool]) (*body[v1.PoolDetails], error) {
			if err := c.Pools.Create(ctx, userOf(ctx), in.Body); err != nil {
				return nil, err
			}
			return bodyOf(c.Volumes.Pool(in.Body.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, poolPath, "delete-pool", "Delete a pool that has no volumes, with its trash"),
		func(ctx context.Context, in *Named) (*nothing, error) {
			return nil, c.Pools.Delete(ctx, userOf(ctx), in.Name)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/add", "add-lun", "Add a disk or LUN to a pool"),
		func(ctx context.Context, in *namedBody[v1.AddLUN]) (*nothing, error) {
			return nil, c.Pools.Add(ctx, userOf(ctx), in.Name, in.Body)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/remove", "remove-lun", "Remove a disk or LUN from a pool; volumes lose their copies on it"),
		func(ctx context.Context, in *namedBody[v1.RemoveLUN]) (*nothing, error) {
			return nil, c.Pools.Remove(ctx, in.Name, in.Body.LUN)
		})
	evacuationRoutes(r, c)
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, poolPath+"/check", "check-pool", "Check a pool; the task fails if it finds problems")),
		func(ctx context.Context, in *struct {
			Named
			Body v1.PoolCheck `required:"false"`
		}) (*body[v1.Task], error) {
			return taskBody(c.Volumes.StartCheck(userOf(ctx).Name, in.Name, in.Body.Data))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/scrub", "scrub-pool", "Start or pause a scrub, which reads and repairs all copies"),
		func(ctx context.Context, in *struct {
			Named
			Body v1.ScrubRequest `required:"false"`
		}) (*body[v1.Integrity], error) {
			return bodyOf(c.Volumes.Scrub(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, poolPath+"/integrity", "set-pool-integrity", "Set a pool's checksums and the interval of its scrubs"),
		func(ctx context.Context, in *namedBody[v1.IntegritySettings]) (*body[v1.Integrity], error) {
			return bodyOf(c.Volumes.SetIntegrity(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, poolPath+"/adopt", "adopt-pool", "Take over the pool of a cluster or node that is gone, with its volumes and HA VMs")),
		func(ctx context.Context, in *namedBody[v1.Adopt]) (*body[v1.Task], error) {
			return taskBody(c.Pools.StartAdopt(ctx, userOf(ctx), in.Name, in.Body))
		})
}
