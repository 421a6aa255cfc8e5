package login

import (
	"context"
	"time"

	"ringo/internal/panics"
	"ringo/internal/wait"
)

const (
	// A directory is probed after idleTime without a request. A failing directory is probed every probeTime.
	idleTime  = 5 * time.Minute
	probeTime = time.Minute
)

// Run probes idle and failing directories until ctx ends, so that Problem notices failures and recoveries without
// any login.
func (m *Manager) Run(ctx context.Context) {
	for wait.Sleep(ctx, probeTime) {
		var probes panics.Group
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
