package tcp

import "time"

const (
	// maxRetries timeouts in a row end a connection, even if the peer is heard.
	maxRetries = 15
	// probeDelay is added to two round trips. It is above ackDelay, for which a short message waits.
	probeDelay = ackDelay * 3 / 2
	// congestedProbeDelay takes its place on a congested connection, unless a short message waits.
	congestedProbeDelay = time.Millisecond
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
	partials   int   // acknowledgements in this recovery that have shown another hole, without SACK
	noBlocks   bool  // SACK was agreed, but the last duplicate had no valid block, as behind some firewalls
	probeEnd   int64 // of the retransmission that was a tail loss probe; 0 without one
	probes     int   // since the last acknowledgement

	// undo is the congestion state before a recovery that may prove spurious. A timeout does if the next
	// acknowledgement echoes a timestamp before undoAt. Any other does when D-SACKs have reported all its
	// retransmissions, which began at undoFrom.
	undo                  cubic
	undoable              bool
	undoAt                uint32
	undoFrom, unconfirmed int64

	stalledAt                                time.Duration // the first of the timeouts in a row
	answered                                 bool          // the peer has sent a mere acknowledgement since
	retries                                  int
	timeoutAt, probeAt, reorderAt, persistAt time.Duration
}

// recover takes an acknowledgement that is not simply the next one.
func (s *sender) recover(seg *segment, acked int64, duplicate bool, now time.Duration) {
	l := &s.loss
	if l.undoable && l.timedOut && acked > 0 {
		l.undoable = false
		if seg.stamped && int32(seg.tsEcr-l.undoAt) < 0 { // the original has arrived
			s.undoRecovery()
		}
	}
	var needless, valid bool
	if s.sack {
		needless, valid = s.takeSACKs(seg.sacks, now)
	}
	if valid && l.noBlocks {
		l.noBlocks, l.duplicates, l.partials = false, 0, 0
	} else if !valid && duplicate && s.flight.sacked == 0 {
		l.noBlocks = true
	}
	if l.probeEnd != 0 && (needless || s.una > l.probeEnd || s.una == s.nxt) {
		if !needless && s.una > l.probeEnd && !l.active {
			s.reduce(now) // the probe has repaired a loss
			l.undoable = false
		}
		l.probeEnd = 0
	}
	if l.active && s.una >= l.until {
		l.active, l.duplicates = false, 0
	}
	switch {
	case s.sack && !l.noBlocks:
		s.detectLosses(now)
	case duplicate && l.timedOut && !l.active && s.una == l.until: // for what was sent twice (RFC 6582, section 4)
	case duplicate:
		l.duplicates++
		if l.duplicates == duplicateThreshold && !l.active {
			s.flight.markFirstLost(s.mss)
			s.enterRecovery(now)
		}
	case acked > 0 && l.active && !l.timedOut: // a partial acknowledgement shows the next hole
		l.duplicates, l.force = max(l.duplicates+1-acked/s.mss, 0), true
		l.partials++
		s.flight.markFirstLost(s.mss)
	case acked > 0:
		l.duplicates = 0
	}
}

// takeSACKs notes the blocks. It reports whether the first is a D-SACK, and whether any is of data that
// was sent.
func (s *sender) takeSACKs(blocks []byte, now time.Duration) (needless, valid bool) {
	var first extent
	for i := 0; i < len(blocks); i += 8 {
		e := extent{offsetOf(be.Uint32(blocks[i:]), s.base, s.una), offsetOf(be.Uint32(blocks[i+4:]), s.base, s.una)}
		if e.from >= e.to || e.from < s.una-s.maxWindow || e.to > s.nxt {
			continue
		}
		valid = true
		if i == 0 {
			first, needless = e, e.to <= s.una
		} else if i == 8 && e.from <= first.from && first.to <= e.to && first != (extent{}) {
			needless = true
		}
		if s.una < e.from && len(s.flight.bursts()) < 2*s.maxBursts() {
			s.flight.sack(e, now, &s.rtt)
		}
	}
	l := &s.loss
	if needless && l.probeEnd == 0 {
		s.flight.reordered()
	}
	if needless && l.undoable && !l.timedOut && first.from >= l.undoFrom && l.unconfirmed > 0 {
		l.unconfirmed -= first.to - first.from
		if l.unconfirmed <= 0 {
			s.undoRecovery()
		}
	}
	return needless, valid
}

// reduce reacts to a loss, in a way that can be undone.
func (s *sender) reduce(now time.Duration) {
	l := &s.loss
	l.undo = s.cubic
	l.undoable = true
	l.undoFrom = s.una
	l.unconfirmed = 0
	s.pace.before, s.pace.until = s.pace.until, now+congestionMemory
	s.cubic.reduce(s.mss)
}

// undoRecovery takes back the reaction to what was no loss.
func (s *sender) undoRecovery() {
	l := &s.loss
	s.cubic = l.undo
	s.pace.until = s.pace.before
	l.undoable = false
	l.active = false
	s.flight.forgetLosses()
}

// detectLosses is RACK: what was sent before something that has arrived is lost, after a time for reordering.
func (s *sender) detectLosses(now time.Duration) {
	l := &s.loss
	l.reorderAt = never
	if s.flight.sacked == 0 && !l.active {
		return
	}
	var patience time.Duration
	if n := s.flight.reordering; n > 0 || !l.active && s.flight.sacked < duplicateThreshold*s.mss {
		patience = min(s.rtt.min/4*time.Duration(max(n, 1)), s.rtt.smoothed)
	}
	l.reorderAt = s.flight.markLost(now, patience)
	if s.flight.lost > 0 && !l.active {
		s.enterRecovery(now)
	}
}

func (s *sender) enterRecovery(now time.Duration) {
	l := &s.loss
	s.reduce(now)
	l.active = true
	l.until = s.nxt
	l.timedOut = false
	l.force = true
	l.probeAt = never
	l.probeEnd = 0
	l.partials, l.probes = 0, 0
}

// scheduleProbe sets the time of a tail loss probe. Unlike in RFC 8985 a congested connection sends a few,
// also during a recovery: a small window often loses its retransmission with nothing behind it.
func (s *sender) scheduleProbe(now time.Duration) {
	const maxProbes = 4
	l := &s.loss
	l.probeAt = never
	if !s.sack || s.nxt == s.una || s.rtt.smoothed == 0 || l.active && (l.timedOut || l.noBlocks) || l.probes == maxProbes {
		return
	}
	delay := probeDelay
	switch {
	case s.congested(now) && (l.active || l.probeEnd != 0 || s.end-s.drained > shortMessage):
		delay = congestedProbeDelay << (2 * l.probes)
	case l.probeEnd != 0:
		return
	case s.nxt-s.una <= s.mss:
		delay += peerAckDelay
	}
	l.probeAt = now + 2*s.rtt.smoothed + delay
}

// probe sends the last missing segment again, whose acknowledgement shows what else is missing.
func (s *sender) probe(now time.Duration) {
	l := &s.loss
	l.probeAt = never
	if !s.flight.markLastLost(s.mss) {
		return
	}
	l.probes, l.force = l.probes+1, true
	if !l.active && l.probeEnd == 0 {
		l.probeEnd, l.timeoutAt = s.nxt, now+s.rtt.timeout(0)
	}
}

// timeout starts over from the first byte that is not acknowledged. stamp is the timestamp of now.
func (s *sender) timeout(now time.Duration, stamp uint32) {
	l := &s.loss
	if !l.active {
		s.reduce(now)
		l.undoAt = stamp
	} else if !l.timedOut {
		s.cubic.reduce(s.mss) // the first reduction was not enough
		l.undoable = false
	}
	s.cubic.window = s.mss
	s.flight.markAllLost()
	l.retries++
	if l.retries == 1 {
		l.stalledAt, l.answered = now, false
	}
	l.active = true
	l.until = s.nxt
	l.timedOut = true
	l.duplicates = 0
	l.partials = 0
	l.probeEnd = 0
	l.timeoutAt = now + s.rtt.timeout(l.retries)
	l.probeAt = never
	l.reorderAt = never
	s.pace.next = now
}

// Limits of the retransmission timeout. The least is Linux's, not the second of RFC 6298.
const firstTimeout, minTimeout, maxTimeout = time.Second, 200 * time.Millisecond, time.Minute

// roundTrip estimates the round-trip time. All is 0 before the first sample.
type roundTrip struct{ smoothed, variance, min time.Duration }

func (r *roundTrip) sample(d time.Duration) {
	d = max(d, 1)
	if r.smoothed == 0 {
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
