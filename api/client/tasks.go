package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Tasks groups the requests for tasks, which are operations that run in the
// background. Client.Wait waits for a task.
type Tasks struct{ c *Client }

// Tasks returns the typed methods for tasks.
func (c *Client) Tasks() Tasks { return Tasks{c} }

// List returns the tasks, the newest first.
func (t Tasks) List(ctx context.Context) ([]v1.Task, error) {
	return Get[[]v1.Task](ctx, t.c, "/v1/tasks")
}

// History returns the tasks of List, and also those that ended long ago or
// before a restart.
func (t Tasks) History(ctx context.Context) ([]v1.Task, error) {
	return Get[[]v1.Task](ctx, t.c, "/v1/tasks?all=true")
}

// ListCluster returns the tasks of all members, including the old ones if
// history is true. Client.Missing names the members that did not answer. The
// exceptions of VMs.ListCluster apply.
func (t Tasks) ListCluster(ctx context.Context, history bool) ([]v1.Task, error) {
	if history {
		return listCluster[v1.Task](ctx, t.c, "/v1/tasks?all=true&")
	}
	return listCluster[v1.Task](ctx, t.c, "/v1/tasks?")
}

// Get returns one task.
func (t Tasks) Get(ctx context.Context, id string) (v1.Task, error) {
	return Get[v1.Task](ctx, t.c, "/v1/tasks/"+url.PathEscape(id))
}

// Cancel asks a task to end.
func (t Tasks) Cancel(ctx context.Context, id string) error {
	return t.c.Do(ctx, http.MethodDelete, "/v1/tasks/"+url.PathEscape(id), "", nil, nil)
}
