package acmecert

import (
	"context"
	"time"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/node/log"
)

const (
	checkInterval = time.Minute
	// minInterval is the minimum time between two automatic orders. It keeps the node within a CA's rate limits.
	minInterval = 20 * time.Minute
	// maxRetryInterval caps the delay after a failed renewal, which doubles with each failure.
	maxRetryInterval = 4 * time.Hour
	// urgentExpiry is the remaining lifetime below which a failed renewal becomes critical.
	urgentExpiry = 7 * 24 * time.Hour
)

type failure struct {
	why   string
	at    time.Time
	delay time.Duration // until the next attempt
}

// certificate describes the certificate that this node renews, or returns nil if there is none. Renewal is due
// after two thirds of its lifetime.
func (m *Manager) certificate() *v1.ACMECertificate {
	o, ok := m.ownOrder()
	if !ok {
		return nil
	}
	x := &v1.ACMECertificate{Names: o.Names, Challenge: o.Challenge}
	for _, c := range m.Certificates.Keys().Certificates {
		if c.Name == o.Certificate {
			x.Expires, _ = c.End()
		}
	}
	x.Renews = o.Issued.Add(max(x.Expires.Sub(o.Issued)/3*2, minInterval))
	if f := m.failure.Load(); f != nil {
		x.Failure, x.Renews = f.why, f.at.Add(f.delay)
	}
	return x
}

// Run renews this node's certificate until ctx ends.
func (m *Manager) Run(ctx context.Context) {
	for wait.Sleep(ctx, checkInterval) {
		m.renewIfDue(ctx, time.Now())
	}
}

func (m *Manager) renewIfDue(ctx context.Context, now time.Time) {
	m.ordering.Lock()
	defer m.ordering.Unlock()
	c := m.certificate()
	if c == nil || now.Before(c.Renews) {
		return
	}
	_, err := m.obtain(ctx, v1.ACMEOrder{Names: c.Names, Challenge: c.Challenge})
	if err == nil || ctx.Err() != nil {
		return
	}
	f := &failure{fault.Summary(err), now, minInterval}
	if last := m.failure.Load(); last != nil {
		f.delay = min(2*last.delay, maxRetryInterval)
	}
	m.failure.Store(f)
	m.Log.Logf(log.LevelWarn, "ACME: the renewal has failed, and is retried in %v: %s", f.delay, f.why)
}

// Problems reports a renewal that has failed.
func (m *Manager) Problems() []health.Problem {
	c := m.certificate()
	if c == nil || c.Failure == "" {
		return nil
	}
	p := health.Warningf(health.Certificate, "certificate "+c.Names[0], "the certificate for %s is valid until %s, and its renewal fails: %s",
		c.Names[0], c.Expires.UTC().Format(time.DateOnly), c.Failure)
	if time.Until(c.Expires) < urgentExpiry {
		p.Severity = health.Critical
	}
	return []health.Problem{p}
}
