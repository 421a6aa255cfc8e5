package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func taskRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/tasks", "list-tasks", "List the tasks, the newest first"),
		func(_ context.Context, _ *nothing) (*body[[]v1.Task], error) {
			return list(c.Tasks.List()), nil
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/tasks/{id}", "get-task", "Show a task"),
		func(_ context.Context, in *identified) (*body[v1.Task], error) {
			return taskBody(c.Tasks.Find(in.ID))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/tasks/{id}", "cancel-task", "Cancel a task"),
		func(_ context.Context, in *identified) (*body[v1.Task], error) {
			t, err := c.Tasks.Find(in.ID)
			if err == nil {
				t.Cancel()
			}
			return taskBody(t, err)
		})
}
