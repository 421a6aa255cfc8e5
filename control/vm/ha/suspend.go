package ha

import (
	"context"
	"time"

	"ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control/fault"
)

// The bounds of a suspension, in seconds.
const (
	minSuspension = 60
	maxSuspension = 24 * 60 * 60
)

// Set suspends HA in the whole cluster for a limited time, or resumes it.
func (h *Manager) Set(ctx context.Context, x v1.SetHA) error {
	switch {
	case x.On && x.For != 0:
		return fault.Field("for", "it applies only when HA is turned off")
	case !x.On && (x.For < minSuspension || x.For > maxSuspension):
		return fault.Field("for", "found %d seconds, expected 1 minute to 24 hours", x.For)
	}
	return h.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error {
		return m.SuspendHA(ctx, time.Duration(x.For)*time.Second)
	})
}
