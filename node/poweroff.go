package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// ErrStillOn says that the machine did not power off when told to.
var ErrStillOn = errors.New("the machine did not turn off; all VMs are off, so its power may be cut")

// PowerOff shuts all guests down and powers the machine off. It returns only if the machine stays
// on, or if ctx ends first; the node then goes on with the VMs that still run.
func (n *Node) PowerOff(ctx context.Context) error {
	return n.shutDown(ctx, "powering off", n.host.PowerOff)
}

// Restart shuts the node down like PowerOff, and reboots the machine.
func (n *Node) Restart(ctx context.Context) error {
	if n.host.Restart == nil {
		return fmt.Errorf("%w: it has no way to restart the machine", ErrHost)
	}
	return n.shutDown(ctx, "restarting", n.host.Restart)
}

// EndBy powers the node off, or restarts it if restart is set and the machine can. It waits for VMs and storage only
// until end.
func (n *Node) EndBy(ctx context.Context, end time.Time, restart bool) error {
	what, last := "powering off", n.host.PowerOff
	if restart && n.host.Restart != nil {
		what, last = "restarting", n.host.Restart
	}
	last = once(last)
	defer time.AfterFunc(time.Until(end), func() {
		n.Log.Errorf("%s although VMs or storage are not closed: the time is over", what)
		last()
	}).Stop()
	return n.shutDown(ctx, what, last)
}

// once returns a function that calls f only once, like sync.OnceFunc, for an f that takes time. Later callers wait on a
// channel, since a simulation's clock stands still while a goroutine waits for a mutex.
func once(f func()) func() {
	var called atomic.Bool
	done := make(chan struct{})
	return func() {
		if !called.Swap(true) {
			f()
			close(done)
		}
		<-done
	}
}

// GoingDown reports whether a restart or a power-off is in progress, including the drain before it.
func (n *Node) GoingDown() bool { return n.goingDown.Load() > 0 }

// BeginGoingDown makes GoingDown true until end is called.
func (n *Node) BeginGoingDown() (end func()) {
	n.goingDown.Add(1)
	return func() { n.goingDown.Add(-1) }
}

func (n *Node) shutDown(ctx context.Context, what string, last func()) error {
	defer n.BeginGoingDown()()
	if err := n.VMs.ShutDown(ctx); err != nil {
		return err
	}
	n.closeStorage()
	n.Log.Infof("%s", what)
	last()
	return ErrStillOn
}

// Close powers all VMs off at once, and closes pools and config store.
func (n *Node) Close() error {
	defer n.closeStorage()
	return n.VMs.Close()
}

// OnClose has a function called when all VMs are off, before the pools are closed.
func (n *Node) OnClose(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closers = append(n.closers, f)
}

func (n *Node) closeStorage() {
	defer n.stopDriverVMs()
	defer n.Networks.Close() // late: a SAN may be behind a bond
	n.mu.Lock()
	closers := n.closers
	n.closers = nil
	n.mu.Unlock()
	for _, f := range closers {
		f()
	}
	n.Overcommit.Close()
	if err := n.Pools.Close(); err != nil {
		n.Log.Errorf("%v", err)
	}
	n.Shares.Close()
	n.Audit.Close()
	n.StoredLog.Close()
	if err := n.Config.Close(); err != nil {
		n.Log.Errorf("the node's settings: %v", err)
	}
}
