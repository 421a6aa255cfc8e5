package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Evacuate begins to move all copies off the given LUNs of a pool, and returns
// those LUNs. Get shows the progress.
func (p Pools) Evacuate(ctx context.Context, name string, luns []string) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/evacuate", "", v1.LUNList{LUNs: luns})
}

// Fail takes LUNs out of use. The pool rebuilds their copies elsewhere.
func (p Pools) Fail(ctx context.Context, name string, luns []string) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/fail", "", v1.LUNList{LUNs: luns})
}

// Activate returns LUNs to use after Evacuate, Fail or Replace.
func (p Pools) Activate(ctx context.Context, name string, luns []string) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/activate", "", v1.LUNList{LUNs: luns})
}

// Replace adds a new LUN to a pool, and begins to move the copies of an old LUN
// to it. It returns the old LUN, unless that LUN has already left the pool.
func (p Pools) Replace(ctx context.Context, name string, r v1.ReplaceLUN) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/replace", "", r)
}

// Rebuild starts at once to rebuild the copies that are on a pool's unreachable
// LUNs, and returns those LUNs.
func (p Pools) Rebuild(ctx context.Context, name string) ([]v1.PoolLUN, error) {
	return call[[]v1.PoolLUN](ctx, p.c, http.MethodPost, poolPath(name)+"/rebuild", "", nil)
}
