package qos

import "time"

// stopwatch sums the times during which it was on.
type stopwatch struct {
	on         bool
	since, sum time.Duration
}

func (s *stopwatch) set(on bool, now time.Duration) {
	if on != s.on {
		s.on, s.since, s.sum = on, now, s.read(now)
	}
}

func (s *stopwatch) read(now time.Duration) time.Duration {
	if s.on {
		return s.sum + now - s.since
	}
	return s.sum
}
