package tcp

import (
	"crypto/sha256"
	"net"
	"slices"
	"time"

	"ringo/network/ether"
)

const (
	// backlog is how many connections may wait for Accept. The peers of others have to retransmit.
	backlog = 64
	// cookieLife is how many seconds a SYN cookie is good for.
	cookieLife = 120
)

// Listener takes the connections to a port that come from FirstPort to LastPort and have timestamps.
// It keeps nothing of a SYN: the options are in the timestamp of the answer, and the sequence number
// authenticates them.
type Listener struct {
	host   *Host
	port   uint16
	conns  chan *Conn // is sent to and closed under the host's lock
	closed bool
}

// Listen listens on all addresses of the host. The caller owns the port.
func (h *Host) Listen(port uint16) *Listener {
	l := &Listener{host: h, port: port, conns: make(chan *Conn, backlog)}
	h.lock()
	defer h.mu.Unlock()
	if l.closed = h.closed; l.closed {
		close(l.conns)
	} else {
		addTo(&h.listeners, l)
	}
	return l
}

// Accept waits for a connection.
func (l *Listener) Accept() (*Conn, error) {
	if c, ok := <-l.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

// Close ends the listening, and resets the connections that were not accepted.
func (l *Listener) Close() error {
	l.stopListening()
	for c := range l.conns {
		c.discard()
	}
	return nil
}

func (l *Listener) stopListening() {
	h := l.host
	h.lock()
	defer h.mu.Unlock()
	if !l.closed {
		l.closed = true
		close(l.conns)
		removeFrom(&h.listeners, l)
	}
}

func (c *Conn) discard() {
	_ = c.SetLinger(0)
	_ = c.Close()
}

// handshake looks at a segment that belongs to no connection. It reports whether a listener has taken
// it, and gives the connection that it has begun.
func (h *Host) handshake(s *segment, f *ether.Frame) (c *Conn, taken bool) {
	listeners := listOf(&h.listeners)
	i := slices.IndexFunc(listeners, func(l *Listener) bool { return l.port == uint16(s.ports) })
	if from := s.ports >> 16; i < 0 || from < FirstPort || from > LastPort || !s.intact(f) || !s.parse() || !s.stamped {
		return nil, false
	}
	local, remote := s.ends()
	nextHop := ether.MAC(f.Pieces[0][6:])
	if a := remote.Addr(); nextHop.IsGroup() || !a.IsGlobalUnicast() && !a.IsLinkLocalUnicast() || a.Is4In6() || !h.config.Router.Owns(local.Addr()) {
		return nil, false
	}
	now := h.now()
	switch s.flags & (flagSYN | flagACK | flagRST) {
	case flagSYN:
		h.answerSYN(s, nextHop, now)
		return nil, true
	case flagACK:
		peer, second, fresh := unpackCookie(s.tsEcr, now)
		switch skipped := s.seq - (s.ack - h.cookieMAC(&s.key, s.tsEcr, second)); {
		case !fresh || skipped > 0xFFFF:
		case skipped > 0:
			return nil, true // the first data is missing, and will be sent again
		default:
			return listeners[i].admit(s, peer, nextHop, now), true
		}
	}
	return nil, false
}

func (h *Host) answerSYN(s *segment, nextHop ether.MAC, now time.Duration) {
	second := uint32(now / time.Second)
	stamp := packCookie(s.offer, second)
	t, m := h.newTemplate(&s.key, nextHop), new(outgoing)
	head := appendTimestamps(t.begin(m, flagSYN|flagACK, s.seq+h.cookieMAC(&s.key, stamp, second), s.seq+1, 0xFFFF), stamp, s.tsVal)
	head = offer{uint16(h.ownMSS(s.v6)), ownScale, s.offer.scales, s.offer.sack}.appendTo(head)
	frames := make([]ether.Frame, 1)
	t.finish(&frames[0], m, head, nil, nil, minMSS)
	h.config.Link.Send(frames)
}

// A cookie's timestamp has the MSS in its upper half, then 4 bits of scale, 2 flags, and the time.
const cookieScales, cookieSACK, cookieSeconds = 1 << 11, 1 << 10, 1<<10 - 1

func packCookie(o offer, second uint32) uint32 {
	v := uint32(o.mss)<<16 | uint32(o.scale)<<12 | second&cookieSeconds
	if o.scales {
		v |= cookieScales
	}
	if o.sack {
		v |= cookieSACK
	}
	return v
}

func unpackCookie(v uint32, now time.Duration) (o offer, second uint32, fresh bool) {
	age := (uint32(now/time.Second) - v) & cookieSeconds
	return offer{uint16(v >> 16), uint8(v >> 12 & 15), v&cookieScales != 0, v&cookieSACK != 0}, uint32(now/time.Second) - age, age <= cookieLife
}

// cookieMAC is what our sequence number differs by from the peer's.
func (h *Host) cookieMAC(k *key, stamp, second uint32) uint32 {
	p := append(make([]byte, 0, 96), h.secret[:]...)
	for _, a := range k.addresses {
		p = be.AppendUint64(p, a)
	}
	sum := sha256.Sum256(be.AppendUint32(be.AppendUint32(be.AppendUint32(p, k.ports), stamp), second))
	return be.Uint32(sum[:])
}

// admit makes the connection of a good cookie; nil if the backlog is full.
func (l *Listener) admit(s *segment, peer offer, nextHop ether.MAC, now time.Duration) *Conn {
	h := l.host
	if len(l.conns) == backlog {
		return nil
	}
	c := h.newConn(s.key, true)
	c.out.template = h.newTemplate(&c.key, nextHop)
	c.snd.base, c.stamps.offset = s.ack, s.tsEcr-c.stamps.at(now)
	c.establish(s, peer, s.seq, now)
	c.snd.edgeFrom = -1
	c.pay(0)
	if !h.add(c) {
		c.charge.set(0)
		return nil
	}
	if !l.offer(c) {
		c.discard()
		return nil
	}
	return c
}

func (l *Listener) offer(c *Conn) bool {
	l.host.lock()
	defer l.host.mu.Unlock()
	if l.closed || len(l.conns) == backlog {
		return false
	}
	l.conns <- c
	return true
}
