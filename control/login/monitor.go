package login

import (
	"context"
	"sync"
	"time"

	"ringo/internal/wait"
)

const (
	// idleTime is after how long without a request a directory is probed, and probeTime that for a failing one.
	idleTime  = 5 * time.Minute
	probeTime = time.Minute
)

// Run probes the directories that nobody uses, so that Problem notices a failure and its end. It returns when ctx ends.
func (m *Manager) Run(ctx context.Context) {
	for wait.Sleep(ctx, probeTime) {
		var probes sync.WaitGroup
		for _, l := range m.cfg.Logins() {
			if d, err := m.find(l.Name); err == nil && d.needsProbe() {
				probes.Go(func() { _ = d.ask(ctx, d.checks, queueTime, d.probe) }) // ask records the result
			}
		}
		probes.Wait()
	}
}

func (d directory) needsProbe() bool {
	d.manager.mu.Lock()
	defer d.manager.mu.Unlock()
	return d.problem != "" || time.Since(d.asked) >= idleTime
}

func (d directory) probe(ctx context.Context) error {
	if d.OIDC != "" {
		return d.testProvider(ctx)
	}
	return d.withLDAP(ctx, (*ldapConn).checkBase)
}
