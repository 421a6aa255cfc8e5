package agent

import (
	"context"
	"sync/atomic"

	"ringo/cluster/core/state"
	"ringo/storage/catalog"
)

// storageLog implements catalog.Log.
type storageLog struct {
	agent  *Agent
	boot   uint64
	latest atomic.Pointer[storageView]
}

// storageView is a snapshot of the cluster pools. outdated is closed when there is a newer one.
type storageView struct {
	state    *catalog.State
	outdated chan struct{}
}

// Storage returns access to the state of the cluster pools. It has no pools until the cluster has
// registered this start of the node, so that what an earlier start has held never looks current.
func (a *Agent) Storage() catalog.Log { return &a.storage }

func (l *storageLog) init(a *Agent, boot uint64) {
	l.agent, l.boot = a, boot
	l.latest.Store(&storageView{catalog.New(), make(chan struct{})})
}

// publish takes a snapshot if the state has changed. Only the owner of the core calls it.
func (l *storageLog) publish() {
	c, last := l.agent.core, l.latest.Load()
	if c.Registered() == nil || c.State().Storage == nil || c.State().Storage.Clock <= last.state.Clock {
		return
	}
	l.latest.Store(&storageView{c.State().Storage.Snapshot(), make(chan struct{})})
	close(last.outdated)
}

// State implements catalog.Log.
func (l *storageLog) State() (*catalog.State, <-chan struct{}) {
	v := l.latest.Load()
	return v.state, v.outdated
}

// Propose implements catalog.Log.
func (l *storageLog) Propose(ctx context.Context, c *catalog.Change) error {
	signed := *c
	signed.From, signed.Boot = l.agent.c.Core.Name, l.boot
	return l.agent.Propose(ctx, state.Change{Storage: &signed})
}
