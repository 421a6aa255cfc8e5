package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Scrub starts a scrub of a pool, or pauses it. It runs in the background; Get shows how far it is.
func (p Pools) Scrub(ctx context.Context, name string, r v1.ScrubRequest) (v1.Integrity, error) {
	return call[v1.Integrity](ctx, p.c, http.MethodPost, poolPath(name)+"/scrub", "", r)
}

// SetIntegrity turns a pool's checksums on or off, or sets the interval of its scrubs.
func (p Pools) SetIntegrity(ctx context.Context, name string, s v1.IntegritySettings) (v1.Integrity, error) {
	return call[v1.Integrity](ctx, p.c, http.MethodPut, poolPath(name)+"/integrity", "", s)
}

// SalvageUnverified starts to make the volume to of a current copy, also where that fails its checksums.
func (v Volumes) SalvageUnverified(ctx context.Context, name, to string) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, "/v1/volumes/"+inPool(name)+"/salvage", "", v1.Salvage{Name: to, Unverified: true})
}
