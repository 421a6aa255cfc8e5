package hostdisk

import (
	"context"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
)

// forgetSlowness is how long an idle disk still counts as slow.
const forgetSlowness = 10 * time.Minute

// measure follows the latency of all disks until ctx ends.
func (m *Monitor) measure(ctx context.Context) {
	for last := map[block.Disk]block.LatencyMonitor{}; ; {
		next := map[block.Disk]block.LatencyMonitor{}
		for _, d := range m.Disks.List() {
			if metered, ok := d.Disk.(block.Metered); ok {
				l := last[d.Disk]
				l.Update(metered.Counters())
				l.Slow = l.Slow && time.Duration(l.Idle)*block.LatencyInterval < forgetSlowness
				next[d.Disk] = l
			}
		}
		m.mu.Lock()
		m.latencies, last = next, next
		m.mu.Unlock()
		if !wait.Sleep(ctx, block.LatencyInterval) {
			return
		}
	}
}

// isSlow reports whether a disk is slow, unless its user reports that by itself.
func (m *Monitor) isSlow(r *Reading) bool {
	return r.Latency != nil && r.Latency.Slow && (m.ReportsLatency == nil || !m.ReportsLatency(m.Disks.user(r.Name)))
}
