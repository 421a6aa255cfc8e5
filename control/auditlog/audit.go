package auditlog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/vm/locate"
	"ringo/control/vm/vms"
	"ringo/internal/panics"
	"ringo/node"
	"ringo/node/audit"
)

// auditTimeout bounds another node's search of its audit log.
const auditTimeout = 5 * time.Second

// Reader reads the audit logs of the cluster's nodes. The logs also record finished tasks.
type Reader struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Tasks   *task.Manager
	Locator *locate.Locator
}

// List returns the newest entries of all nodes that a query chooses.
func (a *Reader) List(ctx context.Context, u users.User, q v1.AuditQuery) v1.Audit {
	q.Limit = cmp.Or(q.Limit, audit.DefaultLimit)
	var others []string
	if !q.Local {
		others, q.Local = a.Cluster.OtherNodes(), true
	}
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	var mu sync.Mutex
	var asking panics.Group
	all := a.own(q)
	for _, name := range others {
		asking.Go(func() {
			x, err := a.Cluster.Peers.API(u, name).Access().Audit(ctx, q)
			if err != nil {
				x.Warnings = []string{fmt.Sprintf("the entries of node %s are missing: %s", name, fault.Summary(err))}
			}
			mu.Lock()
			defer mu.Unlock()
			all.Warnings = append(all.Warnings, x.Warnings...)
			all.Entries = append(all.Entries, x.Entries...)
			slices.SortStableFunc(all.Entries, func(a, b v1.AuditEntry) int { return b.Time.Compare(a.Time) })
			all.Entries = all.Entries[:min(len(all.Entries), q.Limit)]
		})
	}
	asking.Wait()
	slices.Sort(all.Warnings)
	return all
}

// Nodes returns how many nodes List asks, this one included.
func (a *Reader) Nodes() int { return 1 + len(a.Cluster.OtherNodes()) }

func (a *Reader) own(q v1.AuditQuery) v1.Audit {
	x := v1.Audit{Entries: append([]v1.AuditEntry{}, a.Node.Audit.List(q)...)}
	nameOf := a.Locator.Namer()
	for i, e := range x.Entries {
		x.Entries[i].VM = nameOf(e.VMID, e.VM)
		x.Entries[i].Node = a.Cluster.Self
	}
	if err := a.Node.Audit.Err(); err != nil {
		x.Warnings = []string{fmt.Sprintf("node %s loses its entries when it restarts: %v", a.Cluster.Self, err)}
	}
	return x
}

// maxHistory bounds the ended tasks that are listed.
const maxHistory = 1000

// History lists the node's tasks, newest first. It includes tasks that only the audit log remembers, because they
// ended long ago or before a restart. With withActions it also lists actions on VMs, such as starts and stops,
// which are not tasks and have no ID.
func (a *Reader) History(withActions bool) []v1.Task {
	all := a.Tasks.List()
	listed := map[string]bool{}
	for _, t := range all {
		listed[t.ID] = true
	}
	for _, e := range a.Node.Audit.Search(maxHistory, func(e *v1.AuditEntry) bool {
		return e.Action == v1.AuditTask && !listed[e.Task] || withActions && actionOf(e) != ""
	}) {
		if e.Action != v1.AuditTask {
			e.Object, e.VM = actionOf(&e)+" VM "+e.Object, e.Object
		}
		all = append(all, taskOf(e))
	}
	slices.SortStableFunc(all, func(a, b v1.Task) int { return b.Started.Compare(a.Started) })
	return all
}

// actionOf returns the power action that an entry records as done or failed, or "".
func actionOf(e *v1.AuditEntry) string {
	action, ok := strings.CutSuffix(e.Action, "-vm")
	if !ok || vms.Actions[action] == nil || e.Result != v1.AuditDone && e.Result != v1.AuditFailed {
		return ""
	}
	return action
}

// TaskEntry returns the audit entry for a finished task. The task's state becomes the entry's result.
func TaskEntry(t v1.Task) v1.AuditEntry {
	e := v1.AuditEntry{
		User: t.User, UserID: t.UserID, Action: v1.AuditTask, Object: t.What, VM: t.VM, VMID: t.VMID, Detail: t.Result, Result: t.State, Task: t.ID,
		Seconds: t.Ended.Sub(t.Started).Round(time.Millisecond).Seconds(),
	}
	if t.Error != nil {
		e.Error = t.Error.Found
	}
	return e
}

// taskOf reconstructs a task from the audit entry that TaskEntry made.
func taskOf(e v1.AuditEntry) v1.Task {
	t := v1.Task{
		ID: e.Task, What: e.Object, VM: e.VM, VMID: e.VMID, User: e.User, UserID: e.UserID, State: e.Result, Result: e.Detail,
		Started: e.Time.Add(-time.Duration(e.Seconds * float64(time.Second))), Ended: &e.Time,
	}
	if e.Result == v1.TaskFailed {
		t.Error = &v1.Error{Status: errcode.TaskFailed.Status(), Code: errcode.TaskFailed, Asked: e.Object, Found: e.Error}
	}
	return t
}
