package tcp

import "time"

const (
	// blackHoleTimeouts of a large segment, while the peer answers small ones, lower the MSS.
	blackHoleTimeouts = 3
	// warnInterval is the least time between two warnings of a host.
	warnInterval = time.Minute
)

// fallbackMTUs are tried in turn: Ethernet's, one that fits tunnels, and the least of IPv4.
var fallbackMTUs = [...]int{1500, 1280, 576}

// detectBlackHole is called at each timeout. It finds a path that drops large frames without an ICMP
// report (RFC 4821, section 7.7). An outage drops all, so each retransmission has a probe beside it, which
// the peer must answer.
func (c *Conn) detectBlackHole(now time.Duration) {
	s, l := &c.snd, &c.snd.loss
	if s.edge <= s.una || len(s.flight.bursts()) == 0 {
		return
	}
	size := min(s.flight.bursts()[0].size(), s.mss)
	for _, mtu := range fallbackMTUs {
		mss := mssOf(mtu, c.key.v6)
		if mtu < leastMTU(c.key.v6) || int64(mss-timestampsSize) >= size || int64(mss) >= s.mss {
			continue
		}
		c.out.probe = true
		if l.retries >= blackHoleTimeouts && l.answered {
			s.setMSS(mss, c.stamps.on)
			s.cubic, l.undoable, l.answered = newCubic(s.mss), false, false
			l.retries, l.timeoutAt = 1, now+s.rtt.timeout(1)
			c.host.warn(now, "TCP segments of %d bytes do not reach %v, and small ones do: the connection falls back to MTU %d. Check the MTU of the switches on the way",
				size, c.RemoteAddr(), mtu)
		}
		return
	}
}

func (h *Host) warn(now time.Duration, format string, args ...any) {
	if next := h.nextWarning.Load(); h.config.Warn != nil && int64(now) >= next && h.nextWarning.CompareAndSwap(next, int64(now+warnInterval)) {
		go h.config.Warn(format, args...) // the log may be sent by TCP
	}
}

// Stalled returns for how long retransmissions have brought no acknowledgement. A closed window does
// not count.
func (c *Conn) Stalled() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := &c.snd; s.loss.retries > 0 && s.una < min(s.nxt, s.edge) {
		return c.host.now() - s.loss.stalledAt
	}
	return 0
}
