package tcp

import (
	"math"
	"time"
)

// The constants of RFC 9438, section 4, and the initial window of RFC 6928 in segments.
const (
	cubicC, cubicBeta = 0.4, 0.7
	renoAlpha         = 3 * (1 - cubicBeta) / (1 + cubicBeta)
	initialWindow     = 10
)

// leastPause is the longest time between two acknowledgements that always counts for the window's growth.
const leastPause = 20 * time.Millisecond

// cubic is the congestion control. Windows are in bytes.
type cubic struct {
	window, threshold int64
	peak              float64 // the window before the last reduction

	// Of congestion avoidance since then:
	avoiding    bool
	plateau     time.Duration // when the window is to be back at peak
	exact, reno float64       // window with its fraction, and what Reno would have
	grown       time.Duration // the last time, as grow was told it

	rtt time.Duration // smoothed; set by the sender
}

func newCubic(mss int64) cubic { return cubic{window: initialWindow * mss, threshold: math.MaxInt64} }

// grow takes newly acknowledged bytes. then is a round trip from now.
func (c *cubic) grow(acked, mss int64, then time.Duration) {
	if c.window < c.threshold {
		c.window = min(c.window+acked, c.threshold)
		return
	}
	segment := float64(mss)
	if !c.avoiding {
		c.avoiding, c.exact, c.reno = true, float64(c.window), float64(c.window)
		c.peak, c.grown = max(c.peak, c.exact), then
		c.plateau = then + time.Duration(math.Cbrt((c.peak-c.exact)/segment/cubicC)*float64(time.Second))
	}
	// Time in which the window was not used does not count (RFC 9438, section 5.8).
	c.plateau += max(then-c.grown-max(2*c.rtt, leastPause), 0)
	c.grown = then
	t, share := (then - c.plateau).Seconds(), min(float64(acked)/c.exact, 1)
	target := min(max(c.peak+cubicC*t*t*t*segment, c.exact), 1.5*c.exact)
	c.reno += renoAlpha * segment * share
	c.exact = max(c.exact+(target-c.exact)*share, c.reno)
	c.window = int64(c.exact)
}

// reduce reacts to a loss.
func (c *cubic) reduce(mss int64) {
	w := float64(c.window)
	c.avoiding = false
	if w < c.peak {
		c.peak = w * (1 + cubicBeta) / 2 // leaves room for a flow that is new
	} else {
		c.peak = w
	}
	c.threshold = max(int64(w*cubicBeta), 2*mss)
	c.window = c.threshold
}
