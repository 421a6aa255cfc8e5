package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"ringo/api/v1"
)

// Replicas groups the requests for replicas, which are copies of other
// installations' VMs.
type Replicas struct{ c *Client }

// Replicas returns the requests for replicas.
func (c *Client) Replicas() Replicas { return Replicas{c} }

func replicaPath(name string) string { return "/v1/replicas/" + url.PathEscape(name) }

// List returns the replicas, sorted by name.
func (r Replicas) List(ctx context.Context) ([]v1.Replica, error) {
	return Get[[]v1.Replica](ctx, r.c, "/v1/replicas")
}

// Set adds a replica, or changes its settings.
func (r Replicas) Set(ctx context.Context, name string, s v1.ReplicaSettings) (v1.Applied, error) {
	return call[v1.Applied](ctx, r.c, http.MethodPut, replicaPath(name), "", s)
}

// Remove moves a replica's volumes to the trash.
func (r Replicas) Remove(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, r.c, http.MethodDelete, replicaPath(name), "", nil)
}

// Sync begins a task that brings a replica up to date.
func (r Replicas) Sync(ctx context.Context, name string) (v1.Task, error) {
	return call[v1.Task](ctx, r.c, http.MethodPost, replicaPath(name)+"/sync", "", nil)
}

// Resync starts a task like Sync. In addition, it makes a full copy of each
// disk that has no snapshot in common with the source.
func (r Replicas) Resync(ctx context.Context, name string) (v1.Task, error) {
	return call[v1.Task](ctx, r.c, http.MethodPost, replicaPath(name)+"/resync", "", nil)
}

func holdPath(name string, point int) string {
	return replicaPath(name) + "/points/" + strconv.Itoa(point) + "/hold"
}

// Hold keeps a recovery point from expiring.
func (r Replicas) Hold(ctx context.Context, name string, point int) error {
	return r.c.Do(ctx, http.MethodPut, holdPath(name, point), "", nil, nil)
}

// Release ends the hold of a recovery point.
func (r Replicas) Release(ctx context.Context, name string, point int) error {
	return r.c.Do(ctx, http.MethodDelete, holdPath(name, point), "", nil, nil)
}

// Test begins a task that starts a VM on copies of a replica's volumes.
func (r Replicas) Test(ctx context.Context, name string, t v1.TestReplica) (v1.Task, error) {
	return call[v1.Task](ctx, r.c, http.MethodPost, replicaPath(name)+"/test", "", t)
}

// EndTest deletes the VM that Test has started, and its volumes.
func (r Replicas) EndTest(ctx context.Context, name string) error {
	return r.c.Do(ctx, http.MethodDelete, replicaPath(name)+"/test", "", nil, nil)
}

// Promote begins a task that makes a replica a stopped VM.
func (r Replicas) Promote(ctx context.Context, name string, p v1.PromoteReplica) (v1.Task, error) {
	return call[v1.Task](ctx, r.c, http.MethodPost, replicaPath(name)+"/promote", "", p)
}

// Reverse makes a stopped VM a replica of the VM that was promoted from it.
func (r Replicas) Reverse(ctx context.Context, name string, x v1.ReverseReplica) (v1.Applied, error) {
	return call[v1.Applied](ctx, r.c, http.MethodPost, replicaPath(name)+"/reverse", "", x)
}
