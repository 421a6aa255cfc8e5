package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Scrub starts or pauses a scrub of a pool. The scrub runs in the background,
// and Get shows its progress.
func (p Pools) Scrub(ctx context.Context, name string, r v1.ScrubRequest) (v1.Integrity, error) {
	return call[v1.Integrity](ctx, p.c, http.MethodPost, poolPath(name)+"/scrub", "", r)
}

// SetIntegrity turns a pool's checksums on or off, or sets the interval of its scrubs.
func (p Pools) SetIntegrity(ctx context.Context, name string, s v1.IntegritySettings) (v1.Integrity, error) {
	return call[v1.Integrity](ctx, p.c, http.MethodPut, poolPath(name)+"/integrity", "", s)
}

// SalvageUnverified starts a task that copies the volume name to a new volume
// to. It reads a current copy, and includes the blocks that fail their
// checksums.
func (v Volumes) SalvageUnverified(ctx context.Context, name, to string) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, "/v1/volumes/"+inPool(name)+"/salvage", "", v1.Salvage{Name: to, Unverified: true})
}
