package ft

import (
	"sync"
	"time"
)

// statsWindow is the time over which rates and means are taken.
const statsWindow = 2 * time.Second

// Stats describes the acknowledged checkpoints of a Sender.
type Stats struct {
	Checkpoints, Bytes uint64
	// Paused is the sum of all pauses.
	Paused time.Duration
	// Rate and Traffic are the recent checkpoints and bytes a second.
	Rate, Traffic float64
	// Latency is the recent mean from the first output of an epoch to its release. For an epoch without
	// output it counts from the checkpoint.
	Latency time.Duration
	// Pause is the recent mean of the time for which a checkpoint stops the guest.
	Pause time.Duration
}

// meter computes Stats.
type meter struct {
	mu      sync.Mutex
	stats   Stats
	before  Stats     // at the start of the window
	since   time.Time // that start
	latency time.Duration
}

func (m *meter) get() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stats
}

// add counts a checkpoint. bytes is the total so far.
func (m *meter) add(now time.Time, bytes uint64, pause, latency time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &m.stats
	s.Checkpoints, s.Bytes, s.Paused = s.Checkpoints+1, bytes, s.Paused+pause
	m.latency += latency
	elapsed := now.Sub(m.since)
	if s.Checkpoints > 1 && elapsed > 0 && (elapsed >= statsWindow || m.before.Checkpoints == 1) {
		n := s.Checkpoints - m.before.Checkpoints
		s.Rate, s.Traffic = float64(n)/elapsed.Seconds(), float64(s.Bytes-m.before.Bytes)/elapsed.Seconds()
		s.Latency, s.Pause = m.latency/time.Duration(n), (s.Paused-m.before.Paused)/time.Duration(n)
	}
	if elapsed >= statsWindow { // also after the first checkpoint, which has the whole state
		m.before, m.since, m.latency = *s, now, 0
	}
}
