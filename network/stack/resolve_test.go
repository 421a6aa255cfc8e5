package stack_test

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
)

var knownAddress = netip.MustParseAddr("10.0.0.9")

// serveNames answers each query after a delay: with knownAddress, or with an error.
func serveNames(c net.PacketConn, code dnsmessage.RCode, delay time.Duration) {
	for buffer := make([]byte, 1500); ; {
		n, from, err := c.ReadFrom(buffer)
		var m dnsmessage.Message
		if err != nil || m.Unpack(buffer[:n]) != nil {
			return
		}
		m.Header = dnsmessage.Header{ID: m.ID, Response: true, RecursionAvailable: true, RCode: code}
		m.Additionals = nil
		if q := m.Questions[0]; q.Type == dnsmessage.TypeA && code == dnsmessage.RCodeSuccess {
			header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
			m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: knownAddress.As4()}}}
		}
		answer, _ := m.Pack()
		time.AfterFunc(delay, func() { _, _ = c.WriteTo(answer, from) })
	}
}

func TestLookupTakesTheFirstAddress(t *testing.T) {
	const knows, denies, fails, off = "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5"
	sw := newSwitch(t, 1500)
	serve := func(address string, code dnsmessage.RCode, delay time.Duration) {
		mac := macB
		mac[4] = netip.MustParseAddr(address).As4()[3]
		port, err := join(t, sw, mac, static(address+"/24")).ListenPacket(53)
		require.NoError(t, err)
		t.Cleanup(func() { _ = port.Close() })
		go serveNames(port, code, delay)
	}
	serve(knows, dnsmessage.RCodeSuccess, 20*time.Millisecond)
	serve(denies, dnsmessage.RCodeNameError, 0)
	serve(fails, dnsmessage.RCodeServerFailure, 0)
	nodes := byte(100)
	lookup := func(servers ...string) ([]netip.Addr, error) {
		nodes++
		mac, c := macA, static(netip.AddrFrom4([4]byte{10, 0, 0, nodes}).String()+"/24")
		mac[4] = nodes
		for _, s := range servers {
			c.DNS = append(c.DNS, netip.MustParseAddr(s))
		}
		// The resolver would turn to another server after 5 s.
		ctx, cancel := context.WithTimeout(t.Context(), 4900*time.Millisecond)
		defer cancel()
		return join(t, sw, mac, c).Lookup(ctx, "tang.example.")
	}
	for _, servers := range [][]string{{off, knows}, {knows, off}, {denies, fails, knows}} {
		list, err := lookup(servers...)
		require.NoError(t, err, servers)
		require.Equal(t, []netip.Addr{knownAddress}, list)
	}
	_, err := lookup(fails, denies)
	require.ErrorContains(t, err, "on 10.0.0.3:53: no such host")
}
