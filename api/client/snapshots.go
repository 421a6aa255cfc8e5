package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "ringo/api/v1"
)

// Snapshots groups the requests for the snapshots of VMs.
type Snapshots struct{ c *Client }

// Snapshots returns the typed methods for snapshots.
func (c *Client) Snapshots() Snapshots { return Snapshots{c} }

// List returns a VM's snapshots, the oldest first.
func (s Snapshots) List(ctx context.Context, vm string) ([]v1.Snapshot, error) {
	return Get[[]v1.Snapshot](ctx, s.c, snapshotsPath(vm))
}

// ListAll returns the snapshots of all VMs of the node, or of its cluster.
func (s Snapshots) ListAll(ctx context.Context, cluster bool) ([]v1.Snapshot, error) {
	if cluster {
		return Get[[]v1.Snapshot](ctx, s.c, "/v1/snapshots?cluster=true")
	}
	return Get[[]v1.Snapshot](ctx, s.c, "/v1/snapshots")
}

// Take starts to make a snapshot.
func (s Snapshots) Take(ctx context.Context, vm string, n v1.NewSnapshot) (v1.Task, error) {
	return call[v1.Task](ctx, s.c, http.MethodPost, snapshotsPath(vm), Any, n)
}

// Revert starts to return a VM to a snapshot.
func (s Snapshots) Revert(ctx context.Context, vm, name string) (v1.Task, error) {
	return call[v1.Task](ctx, s.c, http.MethodPost, snapshotsPath(vm)+"/"+url.PathEscape(name)+"/revert", Any, nil)
}

// Change renames a snapshot, or replaces its notes.
func (s Snapshots) Change(ctx context.Context, vm, name string, c v1.SnapshotChange) (v1.Applied, error) {
	return call[v1.Applied](ctx, s.c, http.MethodPatch, snapshotsPath(vm)+"/"+url.PathEscape(name), Any, c)
}

// Delete removes a snapshot.
func (s Snapshots) Delete(ctx context.Context, vm, name string) error {
	return s.c.Do(ctx, http.MethodDelete, snapshotsPath(vm)+"/"+url.PathEscape(name), Any, nil, nil)
}

// Adopt gives a VM the snapshots of earlier VMs that had the same name.
func (s Snapshots) Adopt(ctx context.Context, vm string) error {
	return s.c.Do(ctx, http.MethodPost, snapshotsPath(vm)+"/adopt", Any, nil, nil)
}

func snapshotsPath(vm string) string { return vmPath(vm) + "/snapshots" }
