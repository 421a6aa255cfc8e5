package tcp

import "time"

const (
	// maxBurst is the most payload in one frame for the link to cut.
	maxBurst = 0xFFFF - ipv6Size - 32
	// minMSS keeps a peer from making each byte expensive.
	minMSS = 256
)

// sender is the way out: what may be sent, and what the peer has got.
type sender struct {
	buffer ring
	base   uint32 // the sequence number of offset 0
	mss    int64  // of a segment with our options
	scale  uint8
	sack   bool

	una, nxt, end int64 // acknowledged, sent and written up to there
	drained       int64 // end, when all was last acknowledged
	fin           bool  // it takes the offset end

	edge      int64 // the end of the peer's window
	edgeFrom  int64 // the offset of the segment that told it
	maxWindow int64

	flight scoreboard
	rtt    roundTrip
	cubic  cubic
	loss   recovery
	pace   pacer
}

func (s *sender) init() {
	s.buffer.size, s.pace.at = sendBuffer, never
	s.loss = recovery{timeoutAt: never, probeAt: never, reorderAt: never, persistAt: never}
}

// limit is the end of what there is to send, in sequence space.
func (s *sender) limit() int64 {
	if s.fin {
		return s.end + 1
	}
	return s.end
}

// pipe is the number of bytes that are taken to be in the network.
func (s *sender) pipe() int64 {
	return max(s.nxt-s.una-s.flight.sacked-s.flight.lost-s.loss.duplicates*s.mss, 0)
}

// next chooses what to send now: first what was lost, then new data. It is empty if nothing may be sent.
func (s *sender) next(now time.Duration) (e extent, again bool) {
	s.pace.at = never
	if s.flight.lost == 0 && s.nxt == s.limit() {
		s.loss.force = false
		return extent{}, false
	}
	quota := min(s.cubic.window-s.pipe(), maxBurst)
	paced := s.congested(now)
	if paced && quota >= s.mss {
		quota = s.pacedQuota(quota, now)
	}
	if s.loss.force {
		s.loss.force, quota = false, max(quota, s.mss)
	}
	if quota < s.mss {
		return extent{}, false
	}
	if s.flight.lost > 0 {
		e = s.flight.resend(quota/s.mss*s.mss, now)
		s.loss.unconfirmed += e.to - e.from
		if paced {
			s.paced(e.to-e.from, now)
		}
		s.scheduleProbe(now)
		return e, true
	}
	n := s.sendable(quota)
	if n == 0 {
		if s.una == s.nxt && s.loss.persistAt == never {
			s.loss.persistAt = now + s.rtt.timeout(0)
		}
		return extent{}, false
	}
	e = extent{s.nxt, s.nxt + n}
	if s.una == s.nxt {
		s.loss.timeoutAt, s.loss.persistAt, s.loss.retries = now+s.rtt.timeout(0), never, 0
	}
	s.nxt = e.to
	if paced {
		s.paced(n, now)
	}
	s.flight.sent(e, now)
	s.scheduleProbe(now)
	return e, false
}

// sendable is how much new data to send of a quota. While acknowledgements are on their way, it waits
// for room for a large frame, which is much cheaper than several small ones.
func (s *sender) sendable(quota int64) int64 {
	data := s.end - s.nxt
	n := min(quota, s.edge-s.nxt)
	switch {
	case len(s.flight.bursts()) >= s.maxBursts():
		return 0
	case n >= data || data == 0:
		return s.limit() - s.nxt
	case s.una == s.nxt && n < s.mss:
		return max(n, 0)
	case s.una != s.nxt && !s.loss.active && n < min(s.cubic.window, s.edge-s.una, 2*maxBurst)/4:
		return 0
	}
	return max(n, 0) / s.mss * s.mss
}

// acknowledge takes the acknowledgement, window and SACK blocks of a segment at an offset, and tells
// whether una has advanced.
func (s *sender) acknowledge(seg *segment, at, ack int64, now time.Duration) bool {
	if ack < s.una {
		return false
	}
	edge, before := ack+int64(seg.window)<<s.scale, s.edge
	if ack > s.una || at > s.edgeFrom || at == s.edgeFrom && (edge > s.edge || edge == ack || s.una == s.nxt) {
		s.edge, s.edgeFrom, s.maxWindow = edge, at, max(s.maxWindow, edge-ack)
	}
	if edge == ack {
		s.loss.retries = min(s.loss.retries, maxRetries-1) // a peer may keep its window closed for ever
	}
	if s.una == s.nxt {
		return false
	}
	if l := &s.loss; l.active && l.timedOut && before <= ack && s.edge > ack {
		s.flight.markAllLost() // what was sent again has met a closed window
	}
	acked, used := ack-s.una, s.nxt-s.una
	if acked > 0 {
		s.una = ack
		s.flight.acknowledge(ack, now, &s.rtt)
	}
	s.loss.answered = acked == 0 && (s.loss.answered || seg.span() == 0)
	if s.loss.active || s.loss.probeEnd != 0 || acked == 0 || seg.sacks != nil || s.flight.sacked > 0 {
		s.recover(seg, acked, acked == 0 && seg.span() == 0 && edge == before && edge > ack, now)
	}
	if acked == 0 {
		return false
	}
	if used >= s.cubic.window/2 && (!s.loss.active || s.loss.timedOut) {
		s.cubic.rtt = s.rtt.smoothed
		s.cubic.grow(acked, s.mss, now+s.rtt.min)
	}
	l := &s.loss
	l.retries, l.probes = 0, 0
	if !l.active {
		l.duplicates, l.partials = 0, 0
	}
	switch {
	case s.una >= s.limit():
		l.timeoutAt, s.drained = never, s.end
	case s.una == s.nxt:
		l.timeoutAt = never
	case l.partials <= 1: // many holes are repaired faster after a timeout (RFC 6582, section 4)
		l.timeoutAt = now + s.rtt.timeout(0)
	}
	s.scheduleProbe(now)
	return true
}

// setMSS takes the largest segment that the path and the peer allow.
func (s *sender) setMSS(mss int, stamped bool) {
	s.mss = int64(max(mss, minMSS))
	if stamped {
		s.mss -= timestampsSize
	}
}
