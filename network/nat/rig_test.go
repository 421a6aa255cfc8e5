package nat

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

var (
	ip, at, prefix = netip.MustParseAddr, netip.MustParseAddrPort, netip.MustParsePrefix

	gatewayMAC, nodeMAC, routerMAC = ether.MAC{2, 0, 0, 0, 1, 1}, ether.MAC{2, 0, 0, 0, 2, 1}, ether.MAC{2, 0, 0, 0, 2, 2}

	gatewayIP, nodeIP, routerIP = ip("192.168.50.1"), ip("192.0.2.5"), ip("192.0.2.1")
	server                      = at("198.51.100.7:80")

	web = NIC{VM: "web", MAC: ether.MAC{2, 0, 0, 0, 0, 10}, Running: true, Reserved: []netip.Addr{ip("192.168.50.10")}}
	db  = NIC{VM: "db", MAC: ether.MAC{2, 0, 0, 0, 0, 11}, Running: true, Reserved: []netip.Addr{ip("192.168.50.11")}}
)

const (
	tcp, udp, icmp     = 6, 17, 1
	fin, syn, rst, ack = 1, 2, 4, 16
)

// rig is a router between sinks. The router outside has answered ARP.
type rig struct {
	testing.TB
	*Router
	in                *Inside
	out               *Outside
	settings          Settings
	lab, uplink, host nettest.Sink
	time              time.Duration
	logged            []string
}

func newRig(t testing.TB, nics ...NIC) *rig {
	r := &rig{TB: t, time: time.Hour}
	r.lab.Takes, r.uplink.Takes = nettest.All, nettest.All
	r.Router = New(func() time.Duration { return r.time }, func(reason any, stack []byte) { t.Errorf("%v\n%s", reason, stack) })
	r.in = r.AddInside(&r.lab, gatewayMAC, prefix("192.168.50.0/24"), func(format string, args ...any) {
		r.logged = append(r.logged, fmt.Sprintf(format, args...))
	})
	r.out = r.AddOutside(&r.uplink, nodeMAC, Service{tcp, 443}, Service{udp, 7443})
	r.setUplink(1500)
	if nics == nil {
		nics = []NIC{web, db}
	}
	r.change(func(s *Settings) { *s = Settings{Via: r.out, MTU: 1500, Domain: "lab.internal", NICs: nics} })
	r.fromOutside(arpFrame(2, routerMAC, routerIP, nodeIP))
	r.host.Take()
	return r
}

func (r *rig) setUplink(mtu int) {
	r.uplink.Takes.MTU = mtu
	r.out.Configure([]netip.Prefix{netip.PrefixFrom(nodeIP, 24)}, []Route{{To: prefix("0.0.0.0/0"), Via: routerIP}})
}

func (r *rig) change(f func(*Settings)) {
	r.settings.NICs = slices.Clone(r.settings.NICs)
	f(&r.settings)
	r.in.Configure(r.settings)
}

func (r *rig) fromGuest(frame []byte)   { r.in.Send([]ether.Frame{nettest.Frame(frame)}) }
func (r *rig) fromOutside(frame []byte) { r.out.Input([]ether.Frame{nettest.Frame(frame)}, &r.host) }

// send returns the packet that leaves for one of a guest; nil if none does.
func (r *rig) send(n NIC, packet []byte) []byte {
	r.Helper()
	r.fromGuest(nettest.Ethernet(gatewayMAC, n.MAC, 0x0800, packet))
	return r.only(&r.uplink, routerMAC, nodeMAC)
}

// receive returns the packet that a guest gets for one from outside; nil if none does.
func (r *rig) receive(n NIC, packet []byte) []byte {
	r.Helper()
	r.fromOutside(nettest.Ethernet(nodeMAC, routerMAC, 0x0800, packet))
	return r.only(&r.lab, n.MAC, gatewayMAC)
}

// only returns the one IP packet in a sink, if any.
func (r *rig) only(s *nettest.Sink, to, from ether.MAC) []byte {
	r.Helper()
	got := s.Take()
	if len(got) == 0 {
		return nil
	}
	require.Len(r, got, 1)
	frame := got[0].Data
	require.Equal(r, nettest.Ethernet(to, from, 0x0800, nil), frame[:14])
	return frame[14 : 14+be.Uint16(frame[16:])]
}

// connect opens a TCP connection, and returns the source that the server sees.
func (r *rig) connect(n NIC, from, to netip.AddrPort) netip.AddrPort {
	r.Helper()
	seen := sourceOf(r.send(n, segment(from, to, syn)))
	require.NotNil(r, r.receive(n, segment(to, seen, syn|ack)))
	require.NotNil(r, r.send(n, segment(from, to, ack)))
	return seen
}

func (r *rig) dropped(why Drop) int { return int(r.in.Status().Drops[why]) }

func port(n NIC, p uint16) netip.AddrPort { return netip.AddrPortFrom(n.Reserved[0], p) }
func node(p uint16) netip.AddrPort        { return netip.AddrPortFrom(nodeIP, p) }

func sourceOf(packet []byte) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(packet[12:])), be.Uint16(packet[20:]))
}

func words(list ...uint16) (b []byte) {
	for _, w := range list {
		b = be.AppendUint16(b, w)
	}
	return b
}

func arpFrame(operation uint16, mac ether.MAC, sender, target netip.Addr) []byte {
	body := slices.Concat(words(1, 0x0800, 0x0604, operation), mac[:], sender.AsSlice(), make([]byte, 6), target.AsSlice())
	return nettest.Ethernet(ether.Broadcast, mac, 0x0806, append(body, make([]byte, 18)...))
}

func pseudoSum(from, to netip.Addr, protocol byte, size int) uint16 {
	return nettest.Sum(slices.Concat(from.AsSlice(), to.AsSlice(), words(uint16(protocol), uint16(size))))
}

// summed computes the checksum at an offset of a transport's message, and adds the IP header.
func summed(from, to netip.Addr, protocol byte, message []byte, field int) []byte {
	pseudo := pseudoSum(from, to, protocol, len(message))
	if protocol == icmp {
		pseudo = 0
	}
	sum := ^nettest.Sum(slices.Concat(words(pseudo), message))
	if sum == 0 {
		sum = 0xFFFF
	}
	be.PutUint16(message[field:], sum)
	return nettest.IP(from, to, 0, protocol, nil, message)
}

func segment(from, to netip.AddrPort, flags uint16, options ...byte) []byte {
	return segmentWith(from, to, flags, options, nil)
}

func segmentWith(from, to netip.AddrPort, flags uint16, options, payload []byte) []byte {
	header := words(from.Port(), to.Port(), 0, 0, 0, 0, uint16(5+len(options)/4)<<12|flags, 1000, 0, 0)
	return summed(from.Addr(), to.Addr(), tcp, slices.Concat(header, options, payload), 16)
}

func datagram(from, to netip.AddrPort, payload []byte) []byte {
	return summed(from.Addr(), to.Addr(), udp, append(words(from.Port(), to.Port(), uint16(8+len(payload)), 0), payload...), 6)
}

func message(from, to netip.Addr, typeAndCode, first, second uint16, payload []byte) []byte {
	return summed(from, to, icmp, append(words(typeAndCode, 0, first, second), payload...), 2)
}

// edited changes a copy's IP header, and computes its checksum anew.
func edited(packet []byte, change func(ip []byte)) []byte {
	packet = slices.Clone(packet)
	change(packet)
	packet[10], packet[11] = 0, 0
	be.PutUint16(packet[10:], ^nettest.Sum(packet[:20]))
	return packet
}

// routed is a packet after one hop.
func routed(packet []byte) []byte { return edited(packet, func(ip []byte) { ip[8]-- }) }

// fragmentsOf cuts a packet into fragments with some bytes of payload.
func fragmentsOf(packet []byte, size int) (all [][]byte) {
	for offset, rest := 0, packet[20:]; len(rest) > 0; offset += size {
		n := min(size, len(rest))
		all = append(all, edited(slices.Concat(packet[:20], rest[:n]), func(ip []byte) {
			be.PutUint16(ip[2:], uint16(20+n))
			be.PutUint16(ip[6:], uint16(offset/8))
			if n < len(rest) {
				ip[6] |= 0x20
			}
		}))
		rest = rest[n:]
	}
	return all
}

func packetsIn(s *nettest.Sink) (all [][]byte) {
	for _, f := range s.Take() {
		all = append(all, f.Data[14:])
	}
	return all
}

// requireError checks an ICMP error about a packet.
func (r *rig) requireError(got []byte, from netip.Addr, typeAndCode, mtu uint16, about []byte) {
	r.Helper()
	want := message(from, sourceOf(about).Addr(), typeAndCode, 0, mtu, about[:min(len(about), 64)])
	require.Equal(r, edited(want, func(ip []byte) { ip[4], ip[5] = 0, 0 }), got)
}

func (r *rig) toGuest(n NIC) []byte { return r.only(&r.lab, n.MAC, gatewayMAC) }
