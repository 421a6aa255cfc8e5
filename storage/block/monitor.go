package block

import "time"

const (
	// LatencyInterval is the time between two calls of LatencyMonitor.Update.
	LatencyInterval = 5 * time.Second
	// slowService is the service time from which an interval counts as slow. A hard disk needs 5 to 25 ms. The
	// time that requests wait behind each other is not a part of it.
	slowService = 50 * time.Millisecond
	// serviceBytes count as one more request.
	serviceBytes = 256 << 10
	// A disk is slow after slowIntervals in a row, and has recovered after soundIntervals.
	slowIntervals  = 3
	soundIntervals = 6
	// pauseIntervals without a sample end a row of slow ones: a disk that sleeps between requests is not slow.
	pauseIntervals = 3
)

// LatencyMonitor follows a disk's Counters, and judges whether it is slow.
type LatencyMonitor struct {
	Counters
	Mean time.Duration // of the samples in the last interval that had any
	Slow bool
	Idle int // intervals since the last sample

	row int // intervals that contradict Slow
}

// Update takes the counters at the end of an interval.
func (l *LatencyMonitor) Update(now Counters) {
	last := l.Counters
	l.Counters = now
	if now.Samples == last.Samples {
		l.Idle++
		if l.Idle >= pauseIntervals && !l.Slow {
			l.row = 0
		}
		return
	}
	sampled := now.Sampled - last.Sampled
	busy := min(sampled, time.Duration(l.Idle+1)*LatencyInterval) // the samples of several queues overlap
	work := now.Requests - last.Requests + (now.Bytes-last.Bytes)/serviceBytes
	l.Mean, l.Idle = sampled/time.Duration(now.Samples-last.Samples), 0
	l.row++
	if (busy >= time.Duration(work)*slowService) == l.Slow {
		l.row = 0
	}
	if l.Slow && l.row == soundIntervals || !l.Slow && l.row == slowIntervals {
		l.Slow, l.row = !l.Slow, 0
	}
}
