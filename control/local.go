package control

import (
	"context"
	"time"

	"ringo/api/v1"
	"ringo/control/event"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/control/volume"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/log"
	"ringo/node/vm"
)

// pauseTimeout bounds the wait for a VM to pause.
const pauseTimeout = 10 * time.Second

// Local has the operations that need neither keys nor a cluster. All front ends of a node share
// one, and thus its locks and its events. Any goroutine may use it.
type Local struct {
	Events    *event.Feed
	Tasks     *task.Manager
	Volumes   *volume.Manager
	Uploads   *volume.Uploads
	Snapshots *Snapshots
	// Heap is the host memory of management: connections, tasks and request bodies.
	Heap *budget.Account
	// Log is management's share of the node's log.
	Log *log.Source

	node  *node.Node
	boot  string // identifies this run of the node
	locks version.Locks
}

// NewLocal makes the control layer of a node. It starts no goroutine.
func NewLocal(n *node.Node) *Local {
	l := &Local{Events: event.NewFeed(), Heap: n.Memory.Account(admission.API), Log: n.Log.Source(), node: n, boot: version.NewID()}
	l.Tasks = task.NewManager(l.Events, l.Heap, l.Log)
	l.Tasks.Ended = func(t v1.Task) { n.Audit.Record(taskEntry(t)) }
	l.Volumes = volume.NewManager(n, l.boot, l.Events, l.Tasks)
	l.Uploads = volume.NewUploads(l.Volumes, l.Heap)
	l.Snapshots = &Snapshots{node: n, events: l.Events, tasks: l.Tasks}
	return l
}

// lockVM serializes the changes of a VM.
func (l *Local) lockVM(name string) (unlock func()) { return l.locks.Lock("vm " + name) }

// actions are the power actions, by their names in v1.
var actions = map[string]func(*vm.VM) error{
	v1.ActionStart:    (*vm.VM).Start,
	v1.ActionShutdown: (*vm.VM).Shutdown,
	v1.ActionStop:     (*vm.VM).Stop,
	v1.ActionReset:    (*vm.VM).Reset,
	v1.ActionPause:    pause,
	v1.ActionResume:   (*vm.VM).Resume,
	v1.ActionNMI:      (*vm.VM).NMI,
}

// pause cannot be canceled: within pauseTimeout the VM is paused or keeps running.
func pause(v *vm.VM) error {
	ctx, cancel := context.WithTimeout(context.Background(), pauseTimeout)
	defer cancel()
	return v.Pause(ctx)
}

// Act applies one of v1's actions to a VM on this node. Unlike VMs.Act it does not involve the
// cluster, so it stops an HA VM without quorum too.
func (l *Local) Act(name, action string) error {
	defer l.lockVM(name)()
	v, err := l.node.VMs.Find(name)
	if err != nil {
		return err
	}
	return actions[action](v)
}
