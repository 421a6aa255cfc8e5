package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Evacuate begins to move all copies off some LUNs of a pool, and returns those LUNs. Get has the progress.
func (p Pools) Evacuate(ctx context.Context, name string, luns []string) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/evacuate", "", v1.LUNList{LUNs: luns})
}

// Fail takes LUNs out of use, and has their copies rebuilt.
func (p Pools) Fail(ctx context.Context, name string, luns []string) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/fail", "", v1.LUNList{LUNs: luns})
}

// Activate takes Evacuate, Fail or Replace back.
func (p Pools) Activate(ctx context.Context, name string, luns []string) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/activate", "", v1.LUNList{LUNs: luns})
}

// Replace adds a LUN, and begins to move the copies of an old one to it. It returns the old one, unless that has
// left the pool already.
func (p Pools) Replace(ctx context.Context, name string, r v1.ReplaceLUN) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/replace", "", r)
}

// Rebuild has the copies on the unreachable LUNs of a pool rebuilt now, and returns those LUNs.
func (p Pools) Rebuild(ctx context.Context, name string) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/rebuild", "", nil)
}
