package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
)

// TestMove: a VM goes from one node to another over their APIs.
func TestMove(t *testing.T) {
	first := newSite(t)
	second := newSite(t, func(c *server.Config) {
		var err error
		c.Keys, err = first.Keys.Node("second")
		require.NoError(t, err)
	})
	stranger := newSite(t) // of another installation
	c := first.As("ann")
	d := map[string]any{"name": "guest", "memory": 8 * mib, "kernel": "talk", "disks": []any{map[string]any{"volume": "main/guest"}}}
	require.NoError(t, first.As("ann").Volumes().Create(t.Context(), "main/guest", mib))
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/vms", "", d, nil))
	first.act("guest", v1.ActionStart)

	move := func(to string) v1.Task {
		var task v1.Task
		require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/vms/guest/move", client.Any, v1.Move{To: to}, &task))
		eventually(t, "the end of the move", func() bool {
			task = fetch[v1.Task](t, c, "/v1/tasks/"+task.ID)
			return task.State != v1.TaskRunning
		})
		return task
	}
	task := move(stranger.Address)
	require.Equal(t, v1.TaskFailed, task.State)
	require.Contains(t, task.Error.Found, "certificate")
	v := fetch[v1.VMDetails](t, c, "/v1/vms/guest")
	require.Equal(t, v1.StateRunning, v.State)

	task = move(second.Address)
	require.Equal(t, v1.TaskDone, task.State, "%v", task.Error)
	_, err := client.Get[v1.VMDetails](t.Context(), c, "/v1/vms/guest")
	refused(t, http.StatusNotFound, err)
	w := second.FindVM("guest")
	require.Equal(t, v1.StateRunning, w.Status().State.String())

	refused(t, http.StatusForbidden, first.As("oli").Do(t.Context(), http.MethodPost, "/v1/vms/demo/move", client.Any, v1.Move{To: "x"}, nil))
	refused(t, http.StatusUpgradeRequired, c.Do(t.Context(), http.MethodPost, "/v1/arrivals", "", nil, nil))
}
