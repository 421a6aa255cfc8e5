package tcp

import (
	"bytes"
	"io"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
	"ringo/testkit/tier"
)

// forged is a segment from the first host's address to the listener's port, made by RFC 9293, section 3.1.
type forged struct {
	port             uint16
	seq, ack         uint32
	flags            byte
	window           uint16
	options, payload []byte
}

func (f forged) frame() []byte {
	options := append(slices.Clone(f.options), make([]byte, -len(f.options)&3)...)
	h := be.AppendUint32(be.AppendUint32(be.AppendUint16(be.AppendUint16(nil, f.port), port), f.seq), f.ack)
	h = append(be.AppendUint16(append(h, byte(20+len(options))<<2, f.flags), f.window), 0, 0, 0, 0)
	h = slices.Concat(h, options, f.payload)
	be.PutUint16(h[16:], ^nettest.Sum(slices.Concat(ip4[0].AsSlice(), ip4[1].AsSlice(), []byte{0, 6, byte(len(h) >> 8), byte(len(h))}, h)))
	return nettest.Ethernet(macs[1], macs[0], packet.TypeIPv4, nettest.IP(ip4[0], ip4[1], nettest.TCP, nettest.TCP, nil, h))
}

// next is the segment that an accepted connection expects.
func next(b *Conn) forged {
	b.mu.Lock()
	defer b.mu.Unlock()
	return forged{port: uint16(b.key.ports >> 16), seq: b.rcv.base + uint32(b.rcv.nxt), ack: b.snd.base + uint32(b.snd.una), flags: flagACK, window: 1000}
}

// TestBlindAttacks: whoever guesses the ports and a number in the window achieves nothing.
func TestBlindAttacks(t *testing.T) {
	for name, change := range map[string]func(*forged){
		"reset":            func(f *forged) { f.seq, f.flags = f.seq+1000, flagRST },
		"SYN":              func(f *forged) { f.flags = flagSYN },
		"data, future ACK": func(f *forged) { f.ack, f.payload = f.ack+1<<20, []byte("evil") },
		"data, old ACK":    func(f *forged) { f.ack, f.payload = f.ack-1<<30, []byte("evil") },
		"data, no ACK":     func(f *forged) { f.flags, f.payload = flagPSH, []byte("evil") },
	} {
		t.Run(name, func(t *testing.T) {
			onPair(t, lan, func(t *testing.T, p *pair) {
				a, b := p.connect()
				rest(time.Second)
				f, before := next(b), p.wires[1].frames
				change(&f)
				for range 100 {
					require.True(t, p.give(1, f.frame()))
				}
				require.LessOrEqual(t, p.wires[1].frames-before, 1)
				exchange(t, a, b, 1, 5000)
			})
		})
	}
}

// TestOldSegment: one from before the sequence numbers wrapped is known by its timestamp.
func TestOldSegment(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, b := p.connect()
		f := next(b)
		f.options, f.payload = appendTimestamps(nil, b.stamps.recent-1, 0), []byte("old")
		p.give(1, f.frame())
		exchange(t, a, b, 1, 5000)
	})
}

func TestSequenceNumbersWrap(t *testing.T) {
	onPair(t, faults{delay: time.Millisecond, lose: 0.03}, func(t *testing.T, p *pair) {
		a, b := p.connect()
		rest(10 * time.Second)
		a.snd.base, b.rcv.base = 1<<32-100_000, 1<<32-100_000
		exchange(t, a, b, 1, 300_000)
	})
}

func TestCookies(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		var answer []byte
		p.wires[1].set(faults{drop: func(frame []byte) bool {
			answer = frame
			return true
		}})
		syn := forged{seq: 77, flags: flagSYN, options: append(appendTimestamps(nil, 5, 0), 2, 4, 4, 0)}
		for syn.port = FirstPort; syn.port <= LastPort; syn.port++ {
			require.True(t, p.give(1, syn.frame()))
		}
		require.Zero(t, p.accounts[1].Used(), "after a flood")
		require.False(t, p.give(1, syn.frame()), "from another port")
		syn.port, syn.options = LastPort, nil
		require.False(t, p.give(1, syn.frame()), "without timestamps")

		stamp := be.Uint32(answer[58:])
		good := forged{port: LastPort, seq: 78, ack: be.Uint32(answer[38:]) + 1, flags: flagACK, options: appendTimestamps(nil, 6, stamp), payload: []byte("hi")}
		for _, change := range []func(*forged){
			func(f *forged) { f.ack += 1 << 20 }, func(f *forged) { f.port-- }, func(f *forged) { f.seq += 2 },
			func(f *forged) { f.options = appendTimestamps(nil, 6, stamp^1<<20) },
		} {
			f := good
			change(&f)
			p.give(1, f.frame())
			require.Zero(t, p.hosts[1].Stats().Open)
		}
		require.True(t, p.give(1, good.frame()))
		b, err := p.listener.Accept()
		require.NoError(t, err)
		require.EqualValues(t, 1024-timestampsSize, b.snd.mss)
		require.EqualValues(t, 2, b.rcv.nxt)
		b.discard()
		time.Sleep((cookieLife + 1) * time.Second)
		require.False(t, p.give(1, good.frame()), "late")
	})
}

// TestPathMTU: a router takes 1,300 bytes, and says so by RFC 1191 or RFC 4443.
func TestPathMTU(t *testing.T) {
	for _, ip := range [][2]netip.Addr{ip4, ip6} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, 1, ip, lan)
			a, b := p.connect()
			p.wires[0].set(faults{delay: lan.delay, drop: func(frame []byte) bool {
				if len(frame) <= 14+1300 {
					return false
				}
				m := append([]byte{3, 4, 0, 0, 0, 0, 1300 >> 8, 1300 & 0xFF}, frame[14:200]...)
				kind, protocol, pseudo := uint16(packet.TypeIPv4), byte(1), []byte(nil)
				if ip[0].Is6() {
					m[0] = 2
					m[1] = 0
					kind = packet.TypeIPv6
					protocol = 58
					pseudo = slices.Concat(ip[1].AsSlice(), ip[0].AsSlice(), []byte{0, byte(len(m)), 0, 58})
				}
				be.PutUint16(m[2:], ^nettest.Sum(append(pseudo, m...)))
				go p.give(0, nettest.Ethernet(macs[0], macs[1], kind, nettest.IP(ip[1], ip[0], protocol, protocol, nil, m)))
				return true
			}})
			require.Less(t, timed(t, a, b, 200_000), minTimeout)
		})
	}
}

// panicking is a link with a fault.
type panicking struct{ ether.Port }

func (panicking) Send([]ether.Frame) int { panic("a fault") }

func TestPanicEndsOneConnection(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, _ := p.connect()
		c, d := p.connect()
		rest(time.Second)
		var reason any
		config := &p.hosts[0].config
		config.Link, config.Failed = panicking{}, func(r any, _ []byte) { reason = r }
		_, err := a.Write([]byte{1})
		require.ErrorIs(t, err, errFailed)
		require.Equal(t, "a fault", reason)
		config.Link = p.wires[0]
		exchange(t, c, d, 1, 5000)
	})
}

// check is what must hold whatever a peer does.
func (c *Conn) check(t *testing.T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, r := &c.snd, &c.rcv
	at, sacked, lost := s.una, int64(0), int64(0)
	for _, b := range s.flight.bursts() {
		require.True(t, b.from == at && b.to > at && !(b.sacked && b.lost), "%+v at %d", b, at)
		at = b.to
		if b.sacked {
			sacked += b.size()
		} else if b.lost {
			lost += b.size()
		}
	}
	require.Equal(t, [3]int64{s.nxt, s.flight.sacked, s.flight.lost}, [3]int64{at, sacked, lost})
	at = r.nxt
	for _, e := range r.ahead {
		require.True(t, at < e.from && e.from < e.to)
		at = e.to
	}
	require.LessOrEqual(t, at, r.edge())
	if c.state == established && s.una < s.limit() {
		require.NotEqual(t, never, min(s.loss.timeoutAt, s.loss.persistAt), "data waits without a timer")
	}
}

// FuzzConn lets a peer do anything to a connection that sends and receives. Each 8 bytes are a step.
func FuzzConn(f *testing.F) {
	for seed := range tier.Pick(30, 300, 300) {
		steps := make([]byte, 800)
		for i := range steps {
			steps[i] = byte((uint64(seed*800+i+1) * 0x9E3779B97F4A7C15 >> 20) * 0xBF58476D1CE4E5B9 >> 56)
		}
		f.Add(steps)
	}
	f.Fuzz(func(t *testing.T, steps []byte) {
		onPair(t, lan, func(t *testing.T, p *pair) {
			_, b := p.connect()
			p.wires[0].set(faults{lose: 1})
			p.wires[1].set(faults{lose: 1})
			b.do(func(time.Duration) { b.snd.sack = len(steps) > 0 && steps[0]&3 != 0 })
			go func() {
				_, _ = io.Copy(b, bytes.NewReader(make([]byte, 300_000)))
				_ = b.CloseWrite()
			}()
			go func() { _, _ = io.CopyN(io.Discard, b, 20_000) }()
			for v := range slices.Chunk(steps[:len(steps)&^7], 8) {
				s, near := next(b), func(i int) uint32 { return uint32(int8(v[i])) << (v[7] % 11) }
				s.seq, s.ack, s.window = s.seq+near(1)*uint32(v[0]>>7), s.ack+near(2)*uint32(v[0]>>6&1), uint16(v[3]&0xF8)
				switch v[0] & 7 {
				case 0:
					time.Sleep(time.Microsecond << (v[4] % 24))
				case 1, 2:
					s.payload = make([]byte, int(v[4])*5)
				case 3, 4:
					s.options = be.AppendUint32(be.AppendUint32([]byte{5, 10}, s.ack+near(4)), s.ack+near(4)+near(5))
				case 5:
					s.options = v[4:]
				case 6:
					if v[5] < 32 {
						s.flags = v[4]
					}
				}
				p.give(1, s.frame())
				synctest.Wait()
				b.check(t)
			}
		})
	})
}

// FuzzInput gives a host any frame, with checksums vouched for.
func FuzzInput(f *testing.F) {
	f.Add(forged{port: FirstPort, flags: flagSYN, options: appendTimestamps(nil, 1, 0), payload: make([]byte, 300)}.frame(), 100)
	f.Add(nettest.Ethernet(macs[1], macs[0], packet.TypeIPv6, nettest.IP(ip6[0], ip6[1], 58, 58, nil, append([]byte{2}, make([]byte, 90)...))), 120)
	h := NewHost(Config{Link: &nettest.Sink{Takes: nettest.All}, MAC: macs[1], Router: &router{own: ip4[1]}})
	h.Listen(port)
	f.Fuzz(func(_ *testing.T, data []byte, cut int) {
		frame := nettest.Frame(data, min(max(cut, 0), len(data)))
		frame.Valid = true
		h.Input([]ether.Frame{frame}, func(*ether.Frame) {})
	})
}

// TestPrototypeHeader: cutting writes the length and checksum of IP, so a guest's large frame need not have them.
func TestPrototypeHeader(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		_, b := p.connect()
		s := next(b)
		s.payload = bytes.Repeat([]byte("data"), 1000)
		frame := s.frame()
		clear(frame[packet.HeaderSize+2:][:2])
		clear(frame[packet.HeaderSize+10:][:2])
		f := nettest.Frame(frame, packet.HeadSize)
		f.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16, Segment: ether.TCP4, HeaderLen: 54, SegmentSize: 1460}
		p.hosts[1].Input([]ether.Frame{f}, func(*ether.Frame) { t.Fatal("netstack would answer with a reset") })
		got := make([]byte, len(s.payload))
		_, err := io.ReadFull(b, got)
		require.NoError(t, err)
		require.Equal(t, s.payload, got)
		b.discard()
	})
}
