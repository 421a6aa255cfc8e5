package locate

import (
	"context"
	"slices"

	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
)

// NodeOfTask returns the other member that has a task, or "" if no reachable member has it.
func (l *Locator) NodeOfTask(ctx context.Context, id string) string {
	for a := range peers.AskAll(ctx, l.Cluster, l.Cluster.SystemUser(), func(ctx context.Context, api peers.API) (v1.Task, error) { return api.Tasks().Get(ctx, id) }) {
		if a.Err == nil {
			return a.Node
		}
	}
	return ""
}

// Tasks merges the other members' tasks with own, newest first. query is a query string for GET /v1/tasks. missing
// lists the members that did not answer.
func (l *Locator) Tasks(ctx context.Context, u users.User, own []v1.Task, query string) (all []v1.Task, missing []string) {
	add := func(node string, tasks []v1.Task) {
		for _, t := range tasks {
			t.Node = node
			all = append(all, t)
		}
	}
	add(l.Cluster.Self, own)
	for a := range peers.AskAll(ctx, l.Cluster, u, func(ctx context.Context, api peers.API) ([]v1.Task, error) { return api.OwnTasks(ctx, query) }) {
		add(a.Node, a.Value)
		if a.Err != nil {
			missing = append(missing, a.Node)
		}
	}
	slices.SortStableFunc(all, func(a, b v1.Task) int { return b.Started.Compare(a.Started) })
	slices.Sort(missing)
	return all, missing
}
