package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

// evacuationRoutes adds the operations that move copies off a pool's LUNs. Each
// answers with the LUNs that it has changed. The moves continue in the
// background, and get-pool shows their progress.
func evacuationRoutes(r *routes, c *control.Control) {
	answer := func(luns []v1.PoolLUN, err error) (*body[[]v1.PoolLUN], error) {
		if err != nil {
			return nil, err
		}
		return list(luns), nil
	}
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/evacuate", "evacuate-luns", "Begin to move all copies off disks or LUNs, if the others have room"),
		func(ctx context.Context, in *namedBody[v1.LUNList]) (*body[[]v1.PoolLUN], error) {
			return answer(c.Pools.Evacuate(ctx, in.Name, in.Body.LUNs))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/fail", "fail-luns", "Take disks or LUNs out of use, and begin to rebuild their copies"),
		func(ctx context.Context, in *namedBody[v1.LUNList]) (*body[[]v1.PoolLUN], error) {
			return answer(c.Pools.Fail(ctx, in.Name, in.Body.LUNs))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/activate", "activate-luns", "Use disks or LUNs again that are failed, evacuated or being replaced"),
		func(ctx context.Context, in *namedBody[v1.LUNList]) (*body[[]v1.PoolLUN], error) {
			return answer(c.Pools.Activate(ctx, in.Name, in.Body.LUNs))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/replace", "replace-lun", "Add a disk or LUN, and begin to move the copies of an old one to it, which then leaves the pool"),
		func(ctx context.Context, in *namedBody[v1.ReplaceLUN]) (*body[[]v1.PoolLUN], error) {
			return answer(c.Pools.Replace(ctx, userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/rebuild", "rebuild-pool", "Begin to rebuild the copies of unreachable disks or LUNs now"),
		func(ctx context.Context, in *Named) (*body[[]v1.PoolLUN], error) {
			return answer(c.Pools.Rebuild(ctx, in.Name))
		})
}
