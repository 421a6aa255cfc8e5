package nat

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

const discover, offer, dhcpRequest, decline, dhcpAck, nak = 1, 2, 3, 4, 5, 6

// request is the frame of a client without an address.
func request(mac ether.MAC, kind byte, wanted netip.Addr) []byte {
	b := make([]byte, 236)
	copy(b, []byte{1, 1, 6, 0, 0xA, 0xB, 0xC, 0xD})
	copy(b[28:], mac[:])
	b = append(b, 99, 130, 83, 99, 53, 1, kind, 61, 2, 0, 'x')
	if wanted.IsValid() {
		b = append(append(b, 50, 4), wanted.AsSlice()...)
	}
	return nettest.Ethernet(ether.Broadcast, mac, 0x0800, datagram(at("0.0.0.0:68"), at("255.255.255.255:67"), append(b, 255)))
}

// ask returns the kind of the answer, 0 without one, and its address and options.
func (r *rig) ask(mac ether.MAC, kind byte, wanted netip.Addr) (byte, netip.Addr, map[byte][]byte) {
	r.fromGuest(request(mac, kind, wanted))
	got := r.lab.Take()
	if len(got) == 0 {
		return 0, netip.Addr{}, nil
	}
	b, options := got[0].Data[42:], map[byte][]byte{}
	require.Equal(r, words(67, 68), got[0].Data[34:38])
	require.Equal(r, slices.Concat([]byte{2, 1, 6, 0, 0xA, 0xB, 0xC, 0xD}, mac[:]), slices.Concat(b[:8], b[28:34]))
	for o := b[240:]; o[0] != 255; o = o[2+o[1]:] {
		options[o[0]] = o[2 : 2+o[1]]
	}
	return options[53][0], netip.AddrFrom4([4]byte(b[16:])), options
}

// lease is the zero value without an offer.
func (r *rig) lease(mac ether.MAC) netip.Addr {
	kind, a, _ := r.ask(mac, discover, netip.Addr{})
	if kind == offer {
		kind, _, _ = r.ask(mac, dhcpRequest, a)
		require.EqualValues(r, dhcpAck, kind)
	}
	return a
}

func manyNICs(n int) (all []NIC) {
	for i := range n {
		all = append(all, NIC{VM: fmt.Sprint("vm", i), MAC: ether.MAC{2, 9, 0, 0, byte(i >> 8), byte(i)}, Running: true})
	}
	return all
}

func TestLeaseHasTheNetworksSettings(t *testing.T) {
	r := newRig(t)
	r.change(func(s *Settings) { s.MTU = 9000 })
	kind, a, options := r.ask(web.MAC, discover, ip("192.168.50.99"))
	require.Equal(t, []any{byte(offer), web.Reserved[0]}, []any{kind, a})
	gateway := gatewayIP.AsSlice()
	require.Equal(t, map[byte][]byte{
		53: {offer}, 54: gateway, 1: {255, 255, 255, 0}, 3: gateway, 6: gateway, 51: words(0, 600), 26: words(9000),
		12: []byte("web"), 15: []byte("lab.internal"), 119: []byte("\x03lab\x08internal\x00"), 61: {0, 'x'},
	}, options)
	kind, _, _ = r.ask(web.MAC, dhcpRequest, ip("192.168.50.99"))
	require.EqualValues(t, nak, kind, "it has a reservation")
}

func TestLeasesAreStable(t *testing.T) {
	nics := manyNICs(253)
	grown, leases := newRig(t, nics[0]), map[netip.Addr]ether.MAC{}
	for i, n := range nics {
		grown.change(func(s *Settings) { s.NICs = nics[:i+1] })
		a := grown.lease(n.MAC)
		require.True(t, i >= 223 || a.As4()[3] >= 32, "the first eighth comes last")
		leases[a] = n.MAC
	}
	require.Len(t, leases, len(nics))
	restarted := newRig(t, nics...)
	for a, mac := range leases {
		require.Equal(t, a, restarted.lease(mac))
	}
	require.Equal(t, nics[0].MAC, leases[ip("192.168.50.62")], "a new release must not move leases")
}

func TestGuestFromAnotherNode(t *testing.T) {
	nics, had := manyNICs(2), ip("192.168.50.7")
	r := newRig(t, nics...)
	require.NotNil(t, r.send(nics[0], segment(netip.AddrPortFrom(had, 1), server, ack)))
	a, _ := r.in.Lookup("vm0")
	require.Equal(t, had, a)
	for _, c := range []struct {
		nic    NIC
		wanted netip.Addr
		answer byte
	}{{nics[0], had, dhcpAck}, {nics[1], had, nak}, {nics[1], ip("10.0.0.7"), nak}, {nics[1], gatewayIP, nak}} {
		kind, _, _ := r.ask(c.nic.MAC, dhcpRequest, c.wanted)
		require.Equal(t, c.answer, kind, c)
	}
	require.Equal(t, Lease{Address: had, VM: "vm0", MAC: nics[0].MAC, Running: true, InUse: true}, r.in.Leases()[0])
}

func TestLeasesGiveWay(t *testing.T) {
	n := manyNICs(1)[0]
	r := newRig(t, n)
	first := r.lease(n.MAC)
	r.ask(n.MAC, decline, first)
	second := r.lease(n.MAC)
	require.NotEqual(t, first, second)

	r.change(func(s *Settings) {
		s.NICs = append(s.NICs, NIC{VM: "web", MAC: web.MAC, Reserved: []netip.Addr{second}})
	})
	kind, _, _ := r.ask(n.MAC, dhcpRequest, second)
	require.EqualValues(t, nak, kind)

	r.change(func(s *Settings) { s.NICs[0].Allowed = []netip.Prefix{prefix("192.168.50.16/30")} })
	require.True(t, prefix("192.168.50.16/30").Contains(r.lease(n.MAC)))
	r.change(func(s *Settings) { s.NICs[0].Allowed = []netip.Prefix{prefix("10.0.0.0/8")} })
	require.False(t, r.lease(n.MAC).IsValid())
	require.Equal(t, Lease{VM: n.VM, MAC: n.MAC, Running: true}, r.in.Leases()[0])
}

func TestNoGuestExhaustsTheSubnet(t *testing.T) {
	r := newRig(t)
	forged := request(ether.MAC{2, 7}, discover, netip.Addr{})
	copy(forged[6:], web.MAC[:])
	r.fromGuest(forged)
	require.Empty(t, r.lab.Take(), "the client is not the sender")
	for i := range 254 {
		r.fromGuest(arpFrame(2, web.MAC, netip.AddrFrom4([4]byte{192, 168, 50, byte(i)}), gatewayIP))
	}
	require.Len(t, r.in.Leases(), maxStatic+2)
	for i := range 2000 { // with extra-macs: any
		mac := ether.MAC{2, 7, 0, 0, 0, byte(i % 250)}
		r.lease(mac)
		r.fromGuest(arpFrame(2, mac, netip.AddrFrom4([4]byte{192, 168, 50, byte(i / 3)}), gatewayIP))
	}
	require.Len(t, r.in.extras, maxExtraMACs)
	late := manyNICs(200)
	r.change(func(s *Settings) { s.NICs = append(s.NICs, late...) })
	for _, n := range late {
		require.True(t, r.lease(n.MAC).IsValid())
	}
	r.time += 2 * LeaseTime
	r.change(func(s *Settings) { s.NICs = s.NICs[:2] })
	require.True(t, r.lease(ether.MAC{2, 8}).IsValid(), "idle ones make room")
}
