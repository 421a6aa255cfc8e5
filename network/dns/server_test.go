package dns

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
)

type hosts map[string]netip.Addr

func (h hosts) Lookup(vm string) (netip.Addr, bool) {
	a, ok := h[vm]
	return a, ok
}

func (h hosts) VMAt(a netip.Addr) string {
	for vm := range h {
		if h[vm] == a {
			return vm
		}
	}
	return ""
}

var web, db = netip.MustParseAddr("192.168.50.10"), netip.MustParseAddr("192.168.50.11")

func newServer(upstreams ...Upstream) *Server {
	s := &Server{
		Subnet: netip.MustParsePrefix("192.168.50.0/24"), Hosts: hosts{"web": web, "db": db, "off": {}, "example.com": db.Next()},
		Upstreams: func() []Upstream { return upstreams }, Go: func(f func()) { go f() },
	}
	s.SetDomains("lab.internal", "former.internal")
	return s
}

func question(name string, kind dnsmessage.Type) dnsmessage.Message {
	return dnsmessage.Message{
		ID: 77, RecursionDesired: true,
		Questions: []dnsmessage.Question{{Name: dnsmessage.MustNewName(name), Type: kind, Class: dnsmessage.ClassINET}},
	}
}

func pack(t testing.TB, m dnsmessage.Message) []byte {
	b, err := m.Pack()
	require.NoError(t, err)
	return b
}

func unpack(t testing.TB, b []byte) (m dnsmessage.Message) {
	require.NoError(t, m.Unpack(b))
	return m
}

func TestLocalAnswers(t *testing.T) {
	a := &dnsmessage.AResource{A: web.As4()}
	for _, c := range []struct {
		name string
		kind dnsmessage.Type
		code dnsmessage.RCode
		body dnsmessage.ResourceBody
	}{
		{"web.lab.internal.", dnsmessage.TypeA, 0, a},
		{"WEB.", dnsmessage.TypeA, 0, a},
		{"web.lab.internal.", dnsmessage.TypeAAAA, 0, nil},
		{"off.lab.internal.", dnsmessage.TypeA, 0, nil},
		{"none.lab.internal.", dnsmessage.TypeA, dnsmessage.RCodeNameError, nil},
		{"10.50.168.192.in-addr.arpa.", dnsmessage.TypePTR, 0, &dnsmessage.PTRResource{PTR: dnsmessage.MustNewName("web.lab.internal.")}},
		{"99.50.168.192.in-addr.arpa.", dnsmessage.TypePTR, dnsmessage.RCodeNameError, nil},
		{"example.org.", dnsmessage.TypeAXFR, dnsmessage.RCodeRefused, nil},
	} {
		q := question(c.name, c.kind)
		answer, _ := newServer().resolve(pack(t, q))
		m := unpack(t, answer)
		require.Equal(t, []any{q.ID, true, c.code, q.Questions}, []any{m.ID, m.Response, m.RCode, m.Questions}, c.name)
		if c.body == nil {
			require.Empty(t, m.Answers, c.name)
		} else {
			require.Equal(t, c.body, m.Answers[0].Body, c.name)
		}
	}
	for _, q := range []dnsmessage.Message{question("example.com.", dnsmessage.TypeA), question("web.", dnsmessage.TypeNS), question("1.2.0.192.in-addr.arpa.", dnsmessage.TypePTR)} {
		_, forward := newServer().resolve(pack(t, q))
		require.NotNil(t, forward, "a VM's name must not hide %v", q.Questions)
	}
	update := question("example.org.", dnsmessage.TypeSOA)
	update.OpCode = 5
	answer, _ := newServer().resolve(pack(t, update))
	require.Equal(t, dnsmessage.RCodeNotImplemented, unpack(t, answer).RCode)
}

// upstream gives each connection to serve.
func upstream(serve func(network string, c net.Conn)) Upstream {
	return Upstream{Dial: func(_ context.Context, network, _ string) (net.Conn, error) {
		here, there := net.Pipe()
		go serve(network, there)
		return here, nil
	}}
}

var silent = upstream(func(string, net.Conn) {})

func TestForwarding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(silent, upstream(func(_ string, c net.Conn) {
			b := make([]byte, 512)
			n, _ := c.Read(b)
			m := unpack(t, b[:n])
			require.EqualValues(t, 1232, m.Additionals[0].Header.Class, "the node drops fragments")
			m.Response, m.RCode = true, dnsmessage.RCodeRefused
			otherID, otherName := m, m
			otherID.ID, otherName.Questions = m.ID+1, question("example.net.", dnsmessage.TypeA).Questions
			m.RCode = dnsmessage.RCodeNameError
			for _, answer := range []dnsmessage.Message{otherID, otherName, m} {
				_, _ = c.Write(pack(t, answer))
			}
		}))
		m := question("example.org.", dnsmessage.TypeA)
		m.Additionals = []dnsmessage.Resource{{Body: &dnsmessage.OPTResource{}}}
		require.NoError(t, m.Additionals[0].Header.SetEDNS0(4096, 0, false))
		for _, takes := range []time.Duration{answerTime, 0} { // the second query begins with the server that answers
			start := time.Now()
			_, q := s.resolve(pack(t, m))
			got := unpack(t, s.forward(t.Context(), "udp", q))
			require.Equal(t, []any{m.ID, dnsmessage.RCodeNameError, takes}, []any{got.ID, got.RCode, time.Since(start)})
		}
		_, q := s.resolve(pack(t, m))
		require.Equal(t, dnsmessage.RCodeServerFailure, unpack(t, newServer().forward(t.Context(), "udp", q)).RCode)
	})
}

// socket has queries from some addresses, and then fails.
type socket struct {
	net.PacketConn
	query   []byte
	from    []netip.Addr
	answers chan net.Addr
}

func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
	if len(s.from) == 0 {
		return 0, nil, errors.New("closed")
	}
	from := net.UDPAddrFromAddrPort(netip.AddrPortFrom(s.from[0], 9))
	s.from = s.from[1:]
	return copy(b, s.query), from, nil
}

func (s *socket) WriteTo(b []byte, to net.Addr) (int, error) {
	s.answers <- to
	return len(b), nil
}

func TestFloodCostsNoOtherGuestAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newServer(silent), &socket{query: pack(t, question("example.org.", dnsmessage.TypeA)), answers: make(chan net.Addr)}
		for range 1000 {
			c.from = append(c.from, web)
		}
		c.from = append(c.from, db)
		s.ServeUDP(t.Context(), c)
		got := map[string]int{}
		// One round of queries times out within maxWait, so a second one begins.
		const answered = 2 * 32
		for range answered + 1 {
			got[(<-c.answers).String()]++
		}
		synctest.Wait()
		require.Equal(t, map[string]int{"192.168.50.10:9": answered, "192.168.50.11:9": 1}, got)
		require.Equal(t, Stats{Queries: 1001, Failed: answered + 1, Dropped: 1000 - answered}, s.Stats())
		require.Zero(t, s.limits.inFlight.total+s.limits.queued.total)
	})
}

func FuzzQuery(f *testing.F) {
	for _, name := range []string{"web.lab.internal.", "10.50.168.192.in-addr.arpa.", "example.org."} {
		f.Add(pack(f, question(name, dnsmessage.TypeALL)))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		answer, q := newServer().resolve(b)
		if q != nil {
			q.isAnsweredBy(b, 0)
			answer = newServer().forward(t.Context(), "udp", q)
		}
		if answer != nil {
			require.Equal(t, b[:2], answer[:2])
			require.LessOrEqual(t, len(answer), 512)
		}
	})
}

// answering is a server that gives each query a code, after a delay.
func answering(t *testing.T, code dnsmessage.RCode, delay time.Duration) Upstream {
	return upstream(func(_ string, c net.Conn) {
		b := make([]byte, 512)
		n, _ := c.Read(b)
		m := unpack(t, b[:n])
		m.Response, m.RCode = true, code
		time.Sleep(delay)
		_, _ = c.Write(pack(t, m))
	})
}

func TestABurstWaitsForItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const burst = 300
		s := newServer(answering(t, dnsmessage.RCodeSuccess, 20*time.Millisecond))
		c := &socket{query: pack(t, question("example.org.", dnsmessage.TypeA)), answers: make(chan net.Addr, burst)}
		for range burst {
			c.from = append(c.from, web)
		}
		s.ServeUDP(t.Context(), c)
		time.Sleep(time.Second)
		require.Len(t, c.answers, burst)
	})
}

func TestTheNextServerIsAskedAfterAFailure(t *testing.T) {
	const ok, absent = dnsmessage.RCodeSuccess, dnsmessage.RCodeNameError
	const failed, refused = dnsmessage.RCodeServerFailure, dnsmessage.RCodeRefused
	for _, c := range []struct{ first, second, want dnsmessage.RCode }{
		{failed, ok, ok}, {refused, absent, absent}, {absent, ok, absent}, {refused, refused, refused},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newServer(answering(t, c.first, 0), answering(t, c.second, 0))
			_, q := s.resolve(pack(t, question("example.org.", dnsmessage.TypeA)))
			require.Equal(t, c.want, unpack(t, s.forward(t.Context(), "udp", q)).RCode, "%v", c)
		})
	}
}

func TestOwnAnswersKeepEDNS(t *testing.T) {
	ask := func(name string, version uint32) dnsmessage.Message {
		m := question(name, dnsmessage.TypeA)
		m.Additionals = []dnsmessage.Resource{{Body: &dnsmessage.OPTResource{}}}
		require.NoError(t, m.Additionals[0].Header.SetEDNS0(4096, 0, false))
		m.Additionals[0].Header.TTL |= version << 16
		answer, _ := newServer().resolve(pack(t, m))
		got := unpack(t, answer)
		require.Len(t, got.Additionals, 1)
		got.RCode = got.Additionals[0].Header.ExtendedRCode(got.RCode)
		return got
	}
	require.Len(t, ask("web.lab.internal.", 0).Answers, 1)
	require.Equal(t, dnsmessage.RCodeNameError, ask("nobody.lab.internal.", 0).RCode)
	require.EqualValues(t, badVersion, ask("web.lab.internal.", 1).RCode)
}
