package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Pools groups the requests for cluster pools. A LUN is written SAN/NUMBER, or
// NODE:DISK for a node's own disk. Volumes.Pools lists all pools.
type Pools struct{ c *Client }

// Pools returns the typed methods for cluster pools.
func (c *Client) Pools() Pools { return Pools{c} }

// Get returns a pool of any kind. A cluster pool includes its LUNs and its
// degraded volumes.
func (p Pools) Get(ctx context.Context, name string) (v1.PoolDetails, error) {
	return Get[v1.PoolDetails](ctx, p.c, poolPath(name))
}

// Create makes a cluster pool.
func (p Pools) Create(ctx context.Context, n v1.NewClusterPool) (v1.PoolDetails, error) {
	return call[v1.PoolDetails](ctx, p.c, http.MethodPost, "/v1/pools", "", n)
}

// Add gives a pool another LUN.
func (p Pools) Add(ctx context.Context, name string, l v1.AddLUN) error {
	return p.c.Do(ctx, http.MethodPost, poolPath(name)+"/add", "", l, nil)
}

// Remove takes a LUN out of a pool.
func (p Pools) Remove(ctx context.Context, name, lun string) error {
	return p.c.Do(ctx, http.MethodPost, poolPath(name)+"/remove", "", v1.RemoveLUN{LUN: lun}, nil)
}

// Delete deletes a pool that has no volumes, with its trash.
func (p Pools) Delete(ctx context.Context, name string) error {
	return p.c.Do(ctx, http.MethodDelete, poolPath(name), "", nil, nil)
}

// Check starts a check of a pool. The task's result is the report.
func (p Pools) Check(ctx context.Context, name string, o v1.PoolCheck) (v1.Task, error) {
	return call[v1.Task](ctx, p.c, http.MethodPost, poolPath(name)+"/check", "", o)
}

// Adopt starts to take over the pool of a cluster that is gone. The task's result has the warnings.
func (p Pools) Adopt(ctx context.Context, name string, a v1.Adopt) (v1.Task, error) {
	return call[v1.Task](ctx, p.c, http.MethodPost, poolPath(name)+"/adopt", "", a)
}

func poolPath(name string) string { return "/v1/pools/" + url.PathEscape(name) }
