package tcp

import "time"

const (
	// maxRetries timeouts in a row end a connection, even if the peer is heard.
	maxRetries = 15
	// probeDelay is added to two round trips. It is above ackDelay, for which a short message waits.
	probeDelay = ackDelay * 3 / 2
	// peerAckDelay is how long Linux lets the acknowledgement of a single segment wait.
	peerAckDelay = 40 * time.Millisecond
)

// recovery is the state of loss detection and repair.
type recovery struct {
	active   bool // until una reaches until
	until    int64
	timedOut bool // it is active because of a timeout, and in slow start
	force    bool // one segment may be sent beyond the congestion window

	duplicates int64 // acknowledgements of a peer without SACK; each means that a segment has arrived
	probeEnd   int64 // of the retransmission that was a tail loss probe; 0 without one

	// undo is the congestion state before a timeout that may prove spurious, whose timestamp was undoAt.
	undo   *cubic
	undoAt uint32

	retries                                  int
	timeoutAt, probeAt, reorderAt, persistAt time.Duration
}

// recover takes an acknowledgement that is not simply the next one.
func (s *sender) recover(seg *segment, acked int64, duplicate bool, now time.Duration) {
	l := &s.loss
	if undo := l.undo; undo != nil && acked > 0 {
		if l.undo = nil; seg.stamped && int32(seg.tsEcr-l.undoAt) < 0 { // the original has arrived
			s.cubic, l.active = *undo, false
			s.flight.forgetLosses()
		}
	}
	needless := s.sack && s.takeSACKs(seg.sacks, now)
	if l.probeEnd != 0 && (needless || s.una > l.probeEnd || s.una == s.nxt) {
		if !needless && s.una > l.probeEnd && !l.active {
			s.cubic.reduce(s.mss) // the probe has repaired a loss
		}
		l.probeEnd = 0
	}
	if l.active && s.una >= l.until {
		l.active, l.duplicates = false, 0
	}
	switch {
	case s.sack:
		s.detectLosses(now)
	case duplicate:
		if l.duplicates++; l.duplicates == duplicateThreshold && !l.active {
			s.flight.markFirstLost(s.mss)
			s.enterRecovery()
		}
	case acked > 0 && l.active && !l.timedOut: // a partial acknowledgement shows the next hole
		l.duplicates, l.force = max(l.duplicates+1-acked/s.mss, 0), true
		s.flight.markFirstLost(s.mss)
	case acked > 0:
		l.duplicates = 0
	}
}

// takeSACKs notes the blocks, and tells whether the first reports a needless retransmission.
func (s *sender) takeSACKs(blocks []byte, now time.Duration) (needless bool) {
	var first extent
	for i := 0; i < len(blocks); i += 8 {
		e := extent{offsetOf(be.Uint32(blocks[i:]), s.base, s.una), offsetOf(be.Uint32(blocks[i+4:]), s.base, s.una)}
		if i == 0 {
			first, needless = e, e.to <= s.una
		} else if i == 8 && e.from <= first.from && first.to <= e.to {
			needless = true
		}
		if s.una < e.from && e.from < e.to && e.to <= s.nxt && len(s.flight.bursts()) < 2*s.maxBursts() {
			s.flight.sack(e, now, &s.rtt)
		}
	}
	if needless && s.loss.probeEnd == 0 {
		s.flight.reordered()
	}
	return needless
}

// detectLosses is RACK: what was sent before something that has arrived is lost, after a time for reordering.
func (s *sender) detectLosses(now time.Duration) {
	l := &s.loss
	if l.reorderAt = never; s.flight.sacked == 0 && !l.active {
		return
	}
	var patience time.Duration
	if n := s.flight.reordering; n > 0 || !l.active && s.flight.sacked < duplicateThreshold*s.mss {
		patience = min(s.rtt.min/4*time.Duration(max(n, 1)), s.rtt.smoothed)
	}
	if l.reorderAt = s.flight.markLost(now, patience); s.flight.lost > 0 && !l.active {
		s.enterRecovery()
	}
}

func (s *sender) enterRecovery() {
	l := &s.loss
	s.cubic.reduce(s.mss)
	l.active, l.until, l.timedOut, l.force, l.probeAt, l.probeEnd = true, s.nxt, false, true, never, 0
}

// scheduleProbe sets the time of a tail loss probe.
func (s *sender) scheduleProbe(now time.Duration) {
	l := &s.loss
	if l.probeAt = never; s.sack && !l.active && l.probeEnd == 0 && s.nxt > s.una && s.rtt.smoothed > 0 {
		if l.probeAt = now + 2*s.rtt.smoothed + probeDelay; s.nxt-s.una <= s.mss {
			l.probeAt += peerAckDelay
		}
	}
}

// probe sends the last segment again, whose acknowledgement shows what else is missing.
func (s *sender) probe(now time.Duration) {
	l := &s.loss
	l.probeAt = never
	if s.flight.markLastLost(s.mss) {
		l.probeEnd, l.force, l.timeoutAt = s.nxt, true, now+s.rtt.timeout(0)
	}
}

// timeout starts over from the first byte that is not acknowledged. stamp is the timestamp of now.
func (s *sender) timeout(now time.Duration, stamp uint32) {
	l := &s.loss
	if !l.active {
		before := s.cubic
		l.undo, l.undoAt = &before, stamp
		s.cubic.reduce(s.mss)
	}
	s.cubic.window = s.mss
	s.flight.markAllLost()
	l.retries++
	l.active, l.until, l.timedOut, l.duplicates, l.probeEnd = true, s.nxt, true, 0, 0
	l.timeoutAt, l.probeAt, l.reorderAt = now+s.rtt.timeout(l.retries), never, never
}

// Limits of the retransmission timeout. The least is Linux's, not the second of RFC 6298.
const firstTimeout, minTimeout, maxTimeout = time.Second, 200 * time.Millisecond, time.Minute

// roundTrip estimates the round-trip time. All is 0 before the first sample.
type roundTrip struct{ smoothed, variance, min time.Duration }

func (r *roundTrip) sample(d time.Duration) {
	if d = max(d, 1); r.smoothed == 0 {
		*r = roundTrip{d, d / 2, d}
		return
	}
	r.variance += ((r.smoothed - d).Abs() - r.variance) / 4
	r.smoothed += (d - r.smoothed) / 8
	r.min = min(r.min, d)
}

func (r *roundTrip) timeout(retries int) time.Duration {
	d := firstTimeout
	if r.smoothed != 0 {
		d = min(r.smoothed+max(4*r.variance, minTimeout), maxTimeout)
	}
	return min(d<<retries, maxTimeout)
}
