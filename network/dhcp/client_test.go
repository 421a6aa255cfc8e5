package dhcp

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
)

var (
	hardware = ether.MAC{0x52, 0x54, 0, 0, 0, 1}
	gateway  = ether.MAC{0x52, 0x54, 0, 0, 0, 2}
	serverIP = netip.MustParseAddr("10.0.0.1")
)

// server is a DHCP server and the node that it serves.
type server struct {
	t        *testing.T
	client   *Client
	silent   bool
	refuse   bool
	address  string // that it gives
	dns      string
	taken    string // the address that another machine has
	asked    []string
	applied  []string
	log      []string
	lifetime uint32
}

// run lets a client live for as long as f does, in a time of its own.
func run(t *testing.T, f func(s *server)) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{t: t, address: "10.0.0.7", dns: "10.0.0.3", lifetime: 3600}
		s.client = New(Config{
			MAC: hardware, Name: "node", Send: s.serve,
			Apply: func(l *Lease) {
				if l == nil {
					s.applied = append(s.applied, "none")
					return
				}
				s.applied = append(s.applied, fmt.Sprint(l.Address, " ", l.Gateways, " ", l.DNS))
			},
			Taken: func(_ context.Context, a netip.Addr) (string, bool) { return "of a test", a.String() == s.taken },
			Log:   func(format string, args ...any) { s.log = append(s.log, fmt.Sprintf(format, args...)) },
		})
		ctx, end := context.WithCancel(t.Context())
		go func() {
			time.Sleep(time.Nanosecond) // until f has set the server up
			s.client.Run(ctx)
		}()
		f(s)
		end()
		synctest.Wait()
	})
}

// serve is the server, as the frame arrives.
func (s *server) serve(frame []byte) {
	b := frame[headers:]
	require.Equal(s.t, hardware, ether.MAC(b[atHardware:]))
	require.EqualValues(s.t, serverPort, binary.BigEndian.Uint16(frame[36:]))
	k := kind(b[atOptions+2])
	name := map[kind]string{discover: "discover", request: "request", decline: "decline"}[k]
	if ether.MAC(frame) != ether.Broadcast {
		require.Equal(s.t, gateway, ether.MAC(frame))
		name += " to " + netip.AddrFrom4([4]byte(frame[30:])).String()
	}
	s.asked = append(s.asked, name)
	if s.silent || k == decline {
		return
	}
	answer := offer
	if k == request {
		answer = ack
		if s.refuse {
			answer = nak
		}
	}
	s.client.Receive(s.reply(b, answer))
}

func (s *server) reply(query []byte, k kind) []byte {
	b := slices.Clone(query[:atOptions])
	b[0] = bootReply
	copy(b[atYours:], netip.MustParseAddr(s.address).AsSlice())
	b = append(b, optPad, optKind, 1, byte(k), optMask, 4, 255, 255, 255, 0)
	b = append(append(b, optServer, 4), serverIP.AsSlice()...)
	b = append(append(b, optRouters, 4), serverIP.AsSlice()...)
	b = append(append(b, optDNS, 4), netip.MustParseAddr(s.dns).AsSlice()...)
	b = binary.BigEndian.AppendUint32(append(b, optLeaseTime, 4), s.lifetime)
	return wrap(append(b, optEnd), gateway, hardware, serverIP, everybody)
}

const given = "10.0.0.7/24 [10.0.0.1] [10.0.0.3]"

func TestRenewal(t *testing.T) {
	run(t, func(s *server) {
		time.Sleep(time.Second)
		require.Equal(t, []string{given}, s.applied)
		require.Equal(t, []string{"discover", "request"}, s.asked)
		time.Sleep(100 * time.Hour)
		require.Equal(t, []string{given}, s.applied, "nothing has changed")
		require.Len(t, s.asked, 2+200, "asked at each half of the lease")
		require.Equal(t, "request to 10.0.0.1", s.asked[2])
		s.dns = "10.0.0.4"
		time.Sleep(time.Hour)
		require.Equal(t, []string{given, "10.0.0.7/24 [10.0.0.1] [10.0.0.4]"}, s.applied)
	})
}

func TestExpiry(t *testing.T) {
	run(t, func(s *server) {
		time.Sleep(time.Minute)
		s.silent = true
		time.Sleep(58 * time.Minute)
		require.Equal(t, []string{given}, s.applied, "the lease lasts an hour")
		require.Contains(t, s.asked, "request to 10.0.0.1")
		require.Equal(t, "request", s.asked[len(s.asked)-1], "in the end it asks all servers")
		time.Sleep(2 * time.Minute)
		require.Equal(t, []string{given, "none"}, s.applied)
		time.Sleep(24 * time.Hour)
		require.Len(t, strings.Split(strings.Join(s.log, "\n"), "goes on asking"), 2, "said once")
		require.Greater(t, len(s.asked), 1000)
		s.silent = false
		time.Sleep(2 * time.Minute)
		require.Equal(t, []string{given, "none", given}, s.applied)
	})
}

func TestTakenBack(t *testing.T) {
	run(t, func(s *server) {
		time.Sleep(time.Minute)
		s.refuse = true
		time.Sleep(30 * time.Minute)
		require.Equal(t, []string{given, "none"}, s.applied)
		s.refuse, s.address = false, "10.0.0.8"
		time.Sleep(2 * time.Minute)
		require.Equal(t, "10.0.0.8/24 [10.0.0.1] [10.0.0.3]", s.applied[2])
	})
}

func TestTakenAddress(t *testing.T) {
	run(t, func(s *server) {
		s.taken = s.address
		time.Sleep(5 * time.Second)
		require.Equal(t, []string{"discover", "request", "decline"}, s.asked)
		require.Empty(t, s.applied)
		require.Contains(t, s.log[0], "the machine of a test has already")
		s.address = "10.0.0.9"
		time.Sleep(10 * time.Second)
		require.Equal(t, []string{"10.0.0.9/24 [10.0.0.1] [10.0.0.3]"}, s.applied)
	})
}

func TestOddAnswers(t *testing.T) {
	s := &server{address: "10.0.0.7", dns: "0.0.0.0", lifetime: 1}
	q := query{kind: request, transaction: 5}
	good, _, ok := unwrap(s.reply(q.write(hardware), ack))
	require.True(t, ok)
	m, err := read(good, hardware)
	require.NoError(t, err)
	l, ok := m.lease()
	require.True(t, ok)
	require.Empty(t, l.DNS)
	require.Equal(t, minLease, l.expire)
	_, err = read(good, gateway)
	require.ErrorIs(t, err, errMessage, "for another client")
	for _, option := range []byte{optMask, optServer} {
		m.options[option] = []byte{255, 0, 255, 0}
		_, ok = m.lease()
		require.Equal(t, option == optServer, ok, "mask with a hole")
		delete(m.options, option)
		_, ok = m.lease()
		require.False(t, ok, "without option %d", option)
		m, err = read(good, hardware)
		require.NoError(t, err)
	}
}

func FuzzReceive(f *testing.F) {
	s := &server{address: "10.0.0.7", dns: "10.0.0.3"}
	q := query{kind: request, transaction: 5, name: "node"}
	f.Add(s.reply(q.write(hardware), ack))
	f.Fuzz(func(_ *testing.T, b []byte) {
		c := New(Config{MAC: hardware})
		c.Receive(b)
		select {
		case m := <-c.answers:
			m.lease()
		default:
		}
	})
}
