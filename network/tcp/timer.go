package tcp

import (
	"math"
	"time"
)

const never = time.Duration(math.MaxInt64)

const (
	// A silent peer is probed after keepaliveIdle, every keepaliveInterval, and given up after maxSilence.
	keepaliveIdle, keepaliveInterval, maxSilence = time.Minute, 15 * time.Second, 3 * time.Minute
	// lingerTime is the length of TIME-WAIT, and how long a closed connection waits for the peer's FIN.
	lingerTime = time.Minute
)

// timer is one runtime timer for all deadlines of a connection. They move with most segments, but it is
// set anew only for an earlier one; when it fires too early, it is set again.
type timer struct {
	runtime *time.Timer
	armed   time.Duration // when it fires

	heard, probed time.Duration // the last acceptable segment, and the last keep-alive
	nextChallenge time.Duration
	expires       time.Duration // the connection
}

func (t *timer) init(now time.Duration) { *t = timer{armed: never, heard: now, expires: never} }

func (t *timer) stop() {
	if t.runtime != nil {
		t.runtime.Stop()
	}
}

func (t *timer) keepaliveAt() time.Duration {
	return max(t.heard+keepaliveIdle, t.probed+keepaliveInterval)
}

func (c *Conn) arm(now time.Duration) {
	t, l := &c.timer, &c.snd.loss
	next := min(l.timeoutAt, l.probeAt, l.reorderAt, l.persistAt, c.snd.pace.at, c.rcv.ackAt, t.expires, t.keepaliveAt())
	if next >= t.armed {
		return
	}
	t.armed = next
	if t.runtime == nil {
		t.runtime = time.AfterFunc(next-now, func() { c.do(c.tick) })
	} else {
		t.runtime.Reset(next - now)
	}
}

// tick does what has become due.
func (c *Conn) tick(now time.Duration) {
	t, s, l := &c.timer, &c.snd, &c.snd.loss
	t.armed = never
	switch {
	case c.state == ended:
		return
	case now >= t.expires || now >= t.heard+maxSilence || now >= l.timeoutAt && l.retries >= maxRetries:
		c.abort(ErrTimeout)
		return
	case now >= l.timeoutAt && c.state == connecting:
		c.sendSYN(now)
		c.refreshNextHop(now)
	case now >= l.timeoutAt:
		c.host.counts.timeouts.Add(1)
		s.timeout(now, c.stamps.at(now))
		c.detectBlackHole(now)
		c.refreshNextHop(now)
	case now >= l.reorderAt:
		s.detectLosses(now)
	case now >= l.probeAt:
		s.probe(now)
	case now >= l.persistAt:
		l.retries = min(l.retries+1, maxRetries-1)
		c.out.probe, l.persistAt = true, now+s.rtt.timeout(l.retries)
	}
	if now >= c.rcv.ackAt {
		c.rcv.acks, c.rcv.ackAt = max(c.rcv.acks, 1), never
	}
	if now >= t.keepaliveAt() {
		t.probed, c.out.probe = now, c.state == established
		c.refreshNextHop(now)
	}
	c.shrinkBuffers(now)
}
