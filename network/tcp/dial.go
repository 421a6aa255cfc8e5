package tcp

import (
	"context"
	"net"
	"net/netip"
	"time"

	"ringo/internal/reservedport"
)

// LastReservedPort is the last reserved source port that this package uses. The host's other TCP stack uses the
// reserved ports above it.
const LastReservedPort = (reservedport.First + reservedport.Last) / 2

// connectTime is how long Dial waits at most.
const connectTime = 2 * time.Minute

// Dial connects from one of the host's addresses.
func (h *Host) Dial(ctx context.Context, local netip.Addr, remote netip.AddrPort) (*Conn, error) {
	c, err := h.connect(ctx, local, remote)
	if err == nil {
		if err = c.await(ctx); err == nil {
			return c, nil
		}
		_ = c.Close()
	}
	if err == ctx.Err() {
		return nil, err
	}
	return nil, &net.OpError{Op: "connect", Net: "tcp", Addr: net.TCPAddrFromAddrPort(remote), Err: err}
}

// connect takes a free port, and sends the SYN.
func (h *Host) connect(ctx context.Context, local netip.Addr, remote netip.AddrPort) (*Conn, error) {
	nextHop, err := h.config.Router.NextHop(ctx, local, remote.Addr())
	if err != nil {
		return nil, err
	}
	lowest, ports := uint64(FirstPort), uint64(LastPort-FirstPort+1)
	if reservedport.Requested(ctx) {
		lowest, ports = reservedport.First, LastReservedPort-reservedport.First+1
	}
	c, first, secrets := h.newConn(key{}, false), random()%ports, random()
	c.snd.base, c.stamps.offset = uint32(secrets), uint32(secrets>>32)
	for i := range ports {
		c.key = keyOf(netip.AddrPortFrom(local, uint16(lowest+(first+i)%ports)), remote)
		if h.find(&c.key) != nil {
			continue
		}
		c.out.template = h.newTemplate(&c.key, nextHop)
		if h.add(c) {
			c.do(func(now time.Duration) {
				c.pay(0)
				c.timer.heard, c.timer.expires = now, now+connectTime
				c.sendSYN(now)
			})
			return c, nil
		}
	}
	return nil, errNoPort
}

func (c *Conn) await(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { c.do(func(time.Duration) { c.writable.Broadcast() }) })()
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.state == connecting && ctx.Err() == nil {
		c.writable.Wait()
	}
	if c.state == connecting {
		return ctx.Err()
	}
	if c.snd.mss != 0 {
		return nil // a later reset is for Read to tell, after the data
	}
	return c.err
}

func (c *Conn) sendSYN(now time.Duration) {
	l := &c.snd.loss
	c.out.syn, l.timeoutAt = true, now+c.snd.rtt.timeout(l.retries)
	l.retries++
}

func (c *Conn) gatherHandshake(now time.Duration) {
	o := &c.out
	var head []byte
	m := &o.memory[0]
	switch {
	case o.reset:
		o.reset, head = false, o.begin(m, flagRST, o.resetSeq, 0, 0)
	case o.syn:
		o.syn, head = false, o.begin(m, flagSYN, c.snd.base-1, 0, 0xFFFF)
		head = offer{uint16(c.host.ownMSS(c.key.v6)), ownScale, true, true}.appendTo(appendTimestamps(head, c.stamps.at(now), 0))
	default:
		return
	}
	o.finish(&o.frames[0], &o.memory[0], head, nil, nil, minMSS)
	o.n = 1
}

// answered takes a segment while the SYN is not acknowledged. A simultaneous open is not supported.
func (c *Conn) answered(s *segment, now time.Duration) {
	switch {
	case s.flags&flagACK == 0:
	case s.ack != c.snd.base: // of an earlier connection, which the peer still has
		c.out.reset, c.out.resetSeq = s.flags&flagRST == 0, s.ack
	case s.flags&flagRST != 0:
		c.out.reset = false
		c.end(ErrRefused)
	case s.flags&flagSYN != 0:
		if l := &c.snd.loss; l.retries == 1 {
			c.snd.rtt.sample(now - c.timer.heard)
		}
		c.establish(s, s.offer, s.seq+1, now)
		c.snd.edge, c.snd.maxWindow, c.rcv.acks = int64(s.window), int64(s.window), 1
		c.writable.Broadcast()
	}
}

// establish ends the handshake with its last segment and the options of the peer's SYN.
func (c *Conn) establish(s *segment, peer offer, base uint32, now time.Duration) {
	c.state = established
	c.timer.heard = now
	c.timer.expires = never
	c.out.reset = false
	c.stamps.on, c.stamps.recent = s.stamped, s.tsVal
	c.rcv.base, c.rcv.sack, c.snd.sack = base, peer.sack, peer.sack
	if peer.scales {
		c.rcv.scale, c.snd.scale = ownScale, peer.scale
	}
	mss := int(peer.mss)
	if mss == 0 {
		mss = mssOf(leastMTU(c.key.v6), c.key.v6)
	}
	c.snd.setMSS(min(mss, c.host.ownMSS(c.key.v6)), s.stamped)
	c.snd.cubic = newCubic(c.snd.mss)
	c.snd.loss.retries, c.snd.loss.timeoutAt = 0, never
	c.rcv.advertised, c.charge.shrunkAt = 0xFFFF, now
}
