package server

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control"
)

func taskRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleView, filtered(operation(http.MethodGet, "/v1/tasks", "list-tasks", "List the tasks, the newest first")),
		func(ctx context.Context, in *struct {
			Cluster bool   `query:"cluster" doc:"include the other members; the header Ringo-Missing names those that do not answer"`
			All     bool   `query:"all" doc:"include tasks that ended long ago, or before a restart"`
			Actions bool   `query:"actions" doc:"with all: include the starts, stops and other power actions of VMs, which have no ID"`
			VM      string `query:"vm" maxLength:"63" doc:"only those that concern this VM, given by its name or as id:ID"`
		}) (*body[[]v1.Task], error) {
			tasks := c.Tasks.List()
			if in.All {
				tasks = c.Audit.History(in.Actions)
			}
			tasks = slices.DeleteFunc(tasks, func(t v1.Task) bool { return !seesTask(userOf(ctx), t, c.Locator.TagsOfTask) })
			if in.Cluster {
				query := url.Values{} // omit parameters that a member of an earlier release might not know
				for name, set := range map[string]bool{"all": in.All, "actions": in.Actions} {
					if set {
						query.Set(name, "true")
					}
				}
				var missing []string
				tasks, missing = c.Locator.Tasks(ctx, userOf(ctx), tasks, query.Encode())
				markPartial(ctx, missing)
			}
			nameOf := c.Locator.Namer()
			for i, t := range tasks {
				tasks[i] = r.server.taskFor(userOf(ctx), t)
				tasks[i].VM = nameOf(t.VMID, t.VM)
			}
			if in.VM != "" {
				tasks = c.Locator.TasksOf(in.VM, tasks)
			}
			return list(tasks), nil
		})
	add(r, v1.RoleView, filtered(operation(http.MethodGet, "/v1/tasks/{id}", "get-task", "Show a task")),
		func(ctx context.Context, in *identified) (*body[v1.Task], error) {
			t, err := c.Tasks.Find(in.ID)
			if err == nil && !seesTask(userOf(ctx), t.Status(), c.Locator.TagsOfTask) {
				err = errcode.Forbidden.New("the task is another user's", "")
			}
			if err != nil {
				return nil, err
			}
			status := r.server.taskFor(userOf(ctx), t.Status())
			status.VM = c.Locator.Namer()(status.VMID, status.VM)
			return bodyOf(status, nil)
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
