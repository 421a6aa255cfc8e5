package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// NewRecoveryKey returns a random key for a pool that is about to be created.
func (p Pools) NewRecoveryKey(ctx context.Context) (v1.PoolRecoveryKey, error) {
	return call[v1.PoolRecoveryKey](ctx, p.c, http.MethodPost, "/v1/pool-recovery-keys", "", nil)
}

// Unlock gives the nodes the key of an encrypted pool.
func (p Pools) Unlock(ctx context.Context, name string, u v1.Unlock) (v1.Applied, error) {
	return call[v1.Applied](ctx, p.c, http.MethodPost, poolPath(name)+"/unlock", "", u)
}

// AddUnlock gives an encrypted pool an unlock method, or replaces the one of that name.
func (p Pools) AddUnlock(ctx context.Context, name string, m v1.UnlockMethod) (v1.Applied, error) {
	return call[v1.Applied](ctx, p.c, http.MethodPost, poolPath(name)+"/add-unlock", "", m)
}

// RemoveUnlock removes an unlock method by its name.
func (p Pools) RemoveUnlock(ctx context.Context, name, method string) (v1.Applied, error) {
	return call[v1.Applied](ctx, p.c, http.MethodPost, poolPath(name)+"/remove-unlock", "", v1.RemoveUnlock{Method: method})
}
