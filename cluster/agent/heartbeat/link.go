package heartbeat

import (
	"math"
	"slices"
	"time"
)

// State is the state of a link.
type State int

// States of a link.
const (
	Unmeasured State = iota // the peer does not support heartbeats, or has not replied yet
	Up
	Lost
)

func (s State) String() string { return [...]string{"not measured", "up", "lost"}[s] }

// Link is the measured state of one address of a peer.
type Link struct {
	Peer, Address string
	State         State
	Since         time.Time // the start of this state; for a lost link, its last reply
	// Statistics of the recent heartbeats; zero unless the link is up.
	RoundTrip time.Duration // the median
	Jitter    time.Duration // mean deviation from the median
	Loss      float64       // from 0 to 1
}

const (
	// Interval is between two heartbeats on a link.
	Interval = 200 * time.Millisecond
	// historySize is how many heartbeats the statistics cover: 13 seconds.
	historySize = 64
	// falseAlarmRate is the accepted probability that a working link drops enough heartbeats in a
	// row to be declared lost: once in some years.
	falseAlarmRate = 1e-9
	// minLoss and maxMissed bound the timeout, for links that lose nothing or almost all.
	minLoss   = 0.01
	maxMissed = 60
)

// beat is a heartbeat that was sent.
type beat struct {
	link   *link
	number uint64 // of the packet
	index  int    // how many beats the link had sent before this one
	sent   time.Time
	rtt    time.Duration // 0: no reply yet
}

// link is a Link that is being measured.
type link struct {
	Link
	peer         *peer
	next         time.Time // of the next heartbeat
	heard        time.Time // the last reply, or the start of the measurement
	declaredLost time.Time // when its state became Lost

	beats    [historySize]beat
	sent     int // count; beats[sent%historySize] is the next slot
	answered int // count up to the newest heartbeat with a reply
	from     int // the first heartbeat in the statistics
}

// each visits the heartbeats whose fate is known: one is missed when a later one has a reply. Those
// after the last reply may still be in flight.
func (l *link) each(f func(*beat)) {
	for i := max(l.from, l.sent-historySize); i < l.answered; i++ {
		f(&l.beats[i%historySize])
	}
}

// timeout is how long a link may be silent before it is declared lost: several intervals, more on
// a lossy link, plus twice the longest recent round trip.
func (l *link) timeout() time.Duration {
	all, missed, longest := 0, 0, time.Duration(0)
	l.each(func(b *beat) {
		all++
		if b.rtt == 0 {
			missed++
		}
		longest = max(longest, b.rtt)
	})
	likely := float64(missed) + math.Sqrt(float64(missed)) // a low count may have been luck
	loss := max(minLoss, (likely+0.5)/float64(all+1))
	row := float64(maxMissed)
	if loss < 1 {
		row = min(row, math.Ceil(math.Log(falseAlarmRate)/math.Log(loss)))
	}
	return time.Duration(row)*Interval + 2*longest
}

// measured returns the link with its statistics.
func (l *link) measured() Link {
	x := l.Link
	if x.State != Up {
		return x
	}
	var trips []time.Duration
	all := 0
	l.each(func(b *beat) {
		all++
		if b.rtt != 0 {
			trips = append(trips, b.rtt)
		}
	})
	if len(trips) == 0 {
		return x
	}
	slices.Sort(trips)
	x.RoundTrip = trips[len(trips)/2]
	for _, t := range trips {
		x.Jitter += (t - x.RoundTrip).Abs() / time.Duration(len(trips))
	}
	x.Loss = 1 - float64(len(trips))/float64(all)
	return x
}
