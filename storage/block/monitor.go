package block

import "time"

const (
	// LatencyInterval is the time between two calls of LatencyMonitor.Update.
	LatencyInterval = 5 * time.Second
	// slowService is the mean service time from which an interval counts as slow. A hard disk needs 5 to 25 ms. The
	// service time excludes the time that requests wait behind each other.
	slowService = 50 * time.Millisecond
	// Each serviceBytes of data count as one more request.
	serviceBytes = 256 << 10
	// A disk counts as slow after slowIntervals slow intervals in a row, and as recovered after soundIntervals sound
	// ones.
	slowIntervals  = 3
	soundIntervals = 6
	// After pauseIntervals without a sample, the count of slow intervals starts again. A disk that sleeps between
	// requests is not slow.
	pauseIntervals = 3
)

// LatencyMonitor follows a disk's Counters, and judges whether it is slow.
type LatencyMonitor struct {
	Counters
	Mean time.Duration // the mean latency in the last interval that had samples
	Slow bool
	Idle int // intervals since the last sample

	row int // consecutive intervals that contradict Slow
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
