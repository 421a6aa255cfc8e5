package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func encryptionRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/pool-recovery-keys", "make-pool-recovery-key", "Make a random recovery key for a new encrypted pool; the node does not keep it"),
		func(context.Context, *struct{}) (*body[v1.PoolRecoveryKey], error) {
			return bodyOf(c.Pools.NewRecoveryKey(), nil)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/unlock", "unlock-pool", "Unlock an encrypted pool on all nodes, with its passphrase or its recovery key"),
		func(ctx context.Context, in *namedBody[v1.Unlock]) (*body[v1.Applied], error) {
			return bodyOf(c.Pools.Unlock(ctx, userOf(ctx), in.Name, in.Body.Secret))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/add-unlock", "add-unlock-method", "Give an unlocked pool an unlock method, or replace its passphrase or its binding to a Tang server"),
		func(ctx context.Context, in *namedBody[v1.UnlockMethod]) (*body[v1.Applied], error) {
			return bodyOf(c.Pools.AddUnlock(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, poolPath+"/remove-unlock", "remove-unlock-method", "Remove an unlock method from an encrypted pool"),
		func(ctx context.Context, in *namedBody[v1.RemoveUnlock]) (*body[v1.Applied], error) {
			return bodyOf(c.Pools.RemoveUnlock(ctx, in.Name, in.Body.Method))
		})
}
