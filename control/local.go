package control

import (
	"context"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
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

// Local has the operations that a node also offers without keys or a cluster. Any goroutine may use it.
//
// A node has two in turn. NewLocal makes the first, so the console works before the node has keys. New makes the
// second, whose operations also know the users, the replicas and the cluster. Both have the same locks, versions and
// events, so a command that still runs on the first is ordered with the requests to the second.
type Local struct {
	*shared
	Tasks     *task.Manager
	Volumes   *volume.Manager
	Uploads   *volume.Uploads
	Snapshots *snapshots.Manager
}

// shared is the state that exists once for each run of a node.
type shared struct {
	*vms.Local
	// Heap is the host memory of management: connections, tasks and request bodies.
	Heap *budget.Account
	// Log is management's share of the node's log.
	Log *log.Source

	boot           string // identifies this run of the node
	volumeVersions *volume.Versions
}

// withKeys has the dependencies of a Local that need the node's keys. Its zero value stands for a node without keys.
type withKeys struct {
	userID    func(name string) string
	replicaOf func(volume string) string
	snapshots *snapshots.Tables
	settle    func(context.Context) // see task.Env.Settle
	cluster   volume.Cluster        // also nil if the node cannot be in a cluster
}

// NewLocal makes the control layer of a node that has no keys yet. It starts no goroutine.
func NewLocal(n *node.Node) *Local {
	boot := version.NewID()
	s := &shared{
		Local: &vms.Local{Node: n, Locks: new(version.Locks), Events: event.NewFeed()},
		Heap:  n.Memory.Account(admission.API), Log: n.Log.Source(), boot: boot, volumeVersions: volume.NewVersions(boot),
	}
	return newLocal(s, withKeys{})
}

func newLocal(s *shared, k withKeys) *Local {
	n := s.Node
	l := &Local{shared: s}
	l.Tasks = task.NewManager(task.Env{
		Events: s.Events, Heap: s.Heap, Log: s.Log, UserID: k.userID, FindVM: s.Resolve, Settle: k.settle,
		Ended: func(t v1.Task) { n.Audit.Record(auditlog.TaskEntry(t)) },
	})
	l.Volumes = volume.NewManager(volume.Env{
		Node: n, Events: s.Events, Tasks: l.Tasks, Versions: s.volumeVersions, Cluster: k.cluster, ReplicaOf: k.replicaOf,
	})
	l.Uploads = volume.NewUploads(l.Volumes, s.Heap)
	l.Snapshots = snapshots.NewManager(n, s.Events, l.Tasks, s.Locks, k.snapshots)
	return l
}

func (l *Local) backupJobs() []bundle.BackupJob {
	if b := l.Node.Config.Bundle(); b != nil {
		return b.BackupJobs
	}
	return nil
}
