package control

import (
	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/auditlog"
	"ringo/control/event"
	"ringo/control/snapshots"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/control/vm/vms"
	"ringo/control/volume"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/log"
)

// Local has the operations that need neither keys nor a cluster. All front ends of a node share
// one, and thus its locks and its events. Any goroutine may use it.
type Local struct {
	*vms.Local
	Tasks     *task.Manager
	Volumes   *volume.Manager
	Uploads   *volume.Uploads
	Snapshots *snapshots.Manager
	// Heap is the host memory of management: connections, tasks and request bodies.
	Heap *budget.Account
	// Log is management's share of the node's log.
	Log *log.Source

	boot string // identifies this run of the node
}

// NewLocal makes the control layer of a node. It starts no goroutine.
func NewLocal(n *node.Node) *Local {
	l := &Local{
		Local: &vms.Local{Node: n, Locks: new(version.Locks), Events: event.NewFeed()},
		Heap:  n.Memory.Account(admission.API), Log: n.Log.Source(), boot: version.NewID(),
	}
	l.Tasks = task.NewManager(l.Events, l.Heap, l.Log)
	l.Tasks.Ended = func(t v1.Task) { n.Audit.Record(auditlog.TaskEntry(t)) }
	l.Volumes = volume.NewManager(n, l.boot, l.Events, l.Tasks)
	l.Uploads = volume.NewUploads(l.Volumes, l.Heap)
	l.Snapshots = &snapshots.Manager{Node: n, Events: l.Events, Tasks: l.Tasks}
	return l
}

func (l *Local) backupJobs() []bundle.BackupJob {
	if b := l.Node.Config.Bundle(); b != nil {
		return b.BackupJobs
	}
	return nil
}
