package locate

import (
	"context"
	"slices"

	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/internal/vmid"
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

// TasksOf returns the tasks that concern the VM with a name or a selector. If there is no such VM, it returns the tasks
// that show that name, or have that ID.
func (l *Locator) TasksOf(name string, tasks []v1.Task) []v1.Task {
	present, identity, exists := l.Identify(name)
	return slices.DeleteFunc(tasks, func(t v1.Task) bool {
		if !exists {
			return t.VM != name && vmid.ID(t.VMID).Selector() != name
		}
		return !concerns(t, present, identity)
	})
}

// TagsOfTask returns the tags of the VM that a task concerns, if that is a VM of this node or an HA VM.
func (l *Locator) TagsOfTask(t v1.Task) []string {
	selector := vmid.Ref{ID: vmid.ID(t.VMID), Name: t.VM}.Selector()
	if identity, absent := l.Node.VMs.Identity(selector); absent != nil || !concerns(t, t.VM, identity) {
		return nil
	}
	return l.VMs.Tags(selector)
}

// concerns reports whether a task is about the VM with a name and an identity.
func concerns(t v1.Task, name string, identity vmid.Identity) bool {
	if t.VMID == "" && t.State == v1.TaskRunning { // it may be creating the VM
		return t.VM == name
	}
	return identity.Matches(name, vmid.Ref{ID: vmid.ID(t.VMID), Name: t.VM})
}
