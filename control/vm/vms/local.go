package vms

import (
	"context"
	"time"

	"ringo/api/v1"
	"ringo/control/event"
	"ringo/control/version"
	"ringo/node"
	"ringo/node/vm"
)

// Local provides the operations on VMs that need neither keys nor a cluster.
type Local struct {
	Node   *node.Node
	Locks  *version.Locks
	Events *event.Feed
}

// pauseTimeout bounds the wait for a VM to pause.
const pauseTimeout = 10 * time.Second

// Actions are the power actions, by their names in v1.
var Actions = map[string]func(*vm.VM) error{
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

// Act applies a power action to a VM on this node. Unlike package power, it bypasses the cluster, so it can stop
// an HA VM even without quorum.
func (l *Local) Act(name, action string) error {
	defer l.Locks.VM(name)()
	v, err := l.Node.VMs.Find(name)
	if err != nil {
		return err
	}
	return Actions[action](v)
}
