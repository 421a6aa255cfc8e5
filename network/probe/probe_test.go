package probe

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"gvisor.dev/gvisor/pkg/tcpip/header"

	"ringo/network/ether"
)

// scripted is a wire whose other end is a function. Its frames are made with gVisor's package header.
type scripted struct {
	answer func(request []byte) [][]byte
	see    func([]byte)
}

func (s *scripted) Watch(see func([]byte)) func() {
	s.see = see
	return func() {}
}

func (s *scripted) Emit(frame []byte) {
	for _, f := range s.answer(frame) {
		s.see(f)
	}
}

var (
	own, router = ether.MAC{2, 0, 0, 0, 0, 1}, ether.MAC{2, 0, 0, 0, 0, 2}
	path4       = Path{From: netip.MustParseAddr("10.0.0.1"), To: netip.MustParseAddr("10.1.0.1"), NextHop: router}
	path6       = Path{From: netip.MustParseAddr("fd00::1"), To: netip.MustParseAddr("fd01::1"), NextHop: router}
)

// icmpFrame has a message of a type and a code, whose further bytes are rest.
func icmpFrame(from, to netip.Addr, kind, code byte, rest ...[]byte) []byte {
	message := slices.Concat([]byte{kind, code, 0, 0}, slices.Concat(rest...))
	link := make(header.Ethernet, header.EthernetMinimumSize)
	if to.Is4() {
		ip := make(header.IPv4, header.IPv4MinimumSize)
		link.Encode(&header.EthernetFields{Type: header.IPv4ProtocolNumber})
		ip.Encode(&header.IPv4Fields{TotalLength: uint16(len(ip) + len(message)), Protocol: 1, SrcAddr: from, DstAddr: to})
		return slices.Concat([]byte(link), ip, message)
	}
	ip := make(header.IPv6, header.IPv6MinimumSize)
	link.Encode(&header.EthernetFields{Type: header.IPv6ProtocolNumber})
	ip.Encode(&header.IPv6Fields{PayloadLength: uint16(len(message)), TransportProtocol: 58, SrcAddr: from, DstAddr: to})
	return slices.Concat([]byte(link), ip, message)
}

// TestRouters: one has a smaller link behind it, and one has no route.
func TestRouters(t *testing.T) {
	for _, c := range []struct {
		path                Path
		router              string
		headers             int
		reply               byte
		tooBig, unreachable [2]byte
	}{
		{path4, "10.0.0.254", 20, byte(header.ICMPv4EchoReply), [2]byte{byte(header.ICMPv4DstUnreachable), byte(header.ICMPv4FragmentationNeeded)}, [2]byte{byte(header.ICMPv4DstUnreachable)}},
		{path6, "fd00::fe", 40, byte(header.ICMPv6EchoReply), [2]byte{byte(header.ICMPv6PacketTooBig)}, [2]byte{byte(header.ICMPv6DstUnreachable)}},
	} {
		synctest.Test(t, func(t *testing.T) {
			at, routed := netip.MustParseAddr(c.router), true
			h := Host{MAC: own, Patience: time.Second, Wire: &scripted{answer: func(request []byte) [][]byte {
				ip := request[14:]
				if c.path.To.Is4() {
					require.EqualValues(t, header.IPv4FlagDontFragment, header.IPv4(ip).Flags())
					ip = ip[:header.IPv4(ip).TotalLength()]
				}
				kind := c.unreachable
				if routed && len(ip) <= 1400 {
					return [][]byte{icmpFrame(c.path.To, c.path.From, c.reply, 0, ip[c.headers+4:])}
				} else if routed {
					kind = c.tooBig
				}
				return [][]byte{icmpFrame(at, c.path.From, kind[0], kind[1], make([]byte, 4), ip[:c.headers+8])}
			}}}
			require.Equal(t, Echoes{RoundTrips: []time.Duration{0}, Reached: true, Router: at, TooBig: true}, h.Echo(t.Context(), c.path, []int{1500}, 0))
			require.Equal(t, 1400, h.Largest(t.Context(), c.path, 9000))
			require.Equal(t, 1399, h.Largest(t.Context(), c.path, 1399))
			routed = false
			require.Equal(t, Echoes{RoundTrips: []time.Duration{0}, Router: at}, h.Echo(t.Context(), c.path, []int{100}, 0))
		})
	}
}

func arpReply(mac ether.MAC, a netip.Addr) []byte {
	link, arp := make(header.Ethernet, header.EthernetMinimumSize), make(header.ARP, header.ARPSize)
	link.Encode(&header.EthernetFields{Type: header.ARPProtocolNumber})
	arp.SetIPv4OverEthernet()
	arp.SetOp(header.ARPReply)
	copy(arp.HardwareAddressSender(), mac[:])
	copy(arp.ProtocolAddressSender(), a.AsSlice())
	return slices.Concat([]byte(link), arp)
}

// TestOwners: the first request is lost, and then two machines answer for the address, and one for another.
func TestOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		second, asked := ether.MAC{2, 0, 0, 0, 0, 3}, 0
		h := Host{MAC: own, Patience: time.Second, Wire: &scripted{answer: func([]byte) [][]byte {
			asked++
			if asked == 1 {
				return [][]byte{arpReply(ether.MAC{2, 9}, path4.From)}
			}
			return [][]byte{arpReply(router, path4.To), arpReply(router, path4.To), arpReply(second, path4.To)}
		}}}
		require.Equal(t, []ether.MAC{router, second}, h.Owners(t.Context(), path4.From, path4.To))
	})
}

func FuzzFrames(f *testing.F) {
	f.Add(arpReply(router, path4.To))
	for _, p := range []Path{path4, path6} {
		f.Add(icmpFrame(p.To, p.From, advertisement, 0, make([]byte, 4), p.To.AsSlice(), []byte{2, 1}, router[:]))
		f.Add(icmpFrame(p.To, p.From, 3, 0, make([]byte, 4), icmpFrame(p.From, p.To, 8, 0, make([]byte, 4))[14:]))
	}
	f.Fuzz(func(_ *testing.T, frame []byte) {
		for ; len(frame) > 0; frame = frame[: len(frame)-1 : len(frame)-1] {
			for _, p := range []Path{path4, path6} {
				claim(frame, p.To)
				parseAnswer(frame, p, 0)
			}
		}
	})
}
