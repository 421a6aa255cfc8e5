package hostdisk

import (
	"time"

	"ringo/node/health"
	"ringo/storage/block"
)

// QuickLatency is the mean latency below which a disk or a LUN answers quickly.
const QuickLatency = 50 * time.Millisecond

// IsRecovering reports whether a disk or a LUN answers quickly again, but not yet for long enough to stop counting as
// slow.
func IsRecovering(l block.LatencyMonitor) bool { return l.Slow && l.Mean < QuickLatency }

// Recovering is the problem of such a disk or LUN, which what names. It has no advice, since nothing needs to be done.
func Recovering(object, what string, l block.LatencyMonitor) health.Problem {
	return health.Warningf(health.DiskSlow, object, "%s is recovering: it was slow, and its latency is now %v", what, l.Mean.Round(100*time.Microsecond))
}
