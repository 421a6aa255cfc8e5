package tcp

import "time"

// congestionMemory is how long a connection counts as congested after a loss. Only then is it paced, so
// a clean link costs no timers and keeps its large frames.
const congestionMemory = 10 * time.Second

// pacer spreads a congested connection's window over its round trip, so that senders that begin at the
// same time do not overrun a switch's buffer.
type pacer struct {
	until  time.Duration // the connection counts as congested
	before time.Duration // until, before the last loss
	next   time.Duration // the next frame is due
	at     time.Duration // the timer for it; never unless a frame waits
}

func (s *sender) congested(now time.Duration) bool { return now < s.pace.until }

// pacedQuota limits a quota to one frame of a quarter window, or to nothing before that is due.
func (s *sender) pacedQuota(quota int64, now time.Duration) int64 {
	p := &s.pace
	if s.una == s.nxt {
		p.next = now
	}
	if now < p.next {
		p.at = p.next
		return 0
	}
	return min(quota, max(s.cubic.window/4+s.mss, 2*s.mss))
}

// paced charges a frame. The time by which a timer was late is made up for, within one round trip.
func (s *sender) paced(n int64, now time.Duration) {
	gain := 1.25
	if s.cubic.window < s.cubic.threshold {
		gain = 2
	}
	rtt := s.rtt.smoothed
	s.pace.next = max(s.pace.next, now-rtt) + time.Duration(float64(rtt)*float64(n)/(gain*float64(s.cubic.window)))
}
