package pathspeed

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

// The paths between a client and a server. Each is a row of the benchmark.
const (
	Bridged    = "connection-bridged"
	Filtered   = "connection-filtered" // through FilterRules firewall rules at the server
	Translated = "connection-nat"
)

// Ways lists all paths.
var Ways = []string{Bridged, Filtered, Translated}

// HostMAC returns the MAC address of the Client or the Server of a way.
func HostMAC(way string, end int) ether.MAC {
	return ether.MAC{2, 0, 0, 1, byte(slices.Index(Ways, way)), byte(end)}
}

// The ends of a ConnectionBench.
const (
	Client = iota
	Server
)

// FilterRules is how many rules a connection meets. Only the last one matches.
const FilterRules = 1000

// FilterRule returns the source and the TCP port that a rule allows.
func FilterRule(i int) (netip.Prefix, int) {
	left := FilterRules - 1 - i
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(left >> 8), byte(left), 0}), 24), serverPort + 2*left
}

// Addresses of the hosts. Behind NAT the client is in a subnet of its own.
var (
	ServerIP, RouterIP   = netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	GatewayIP, privateIP = netip.MustParseAddr("10.9.0.1"), netip.MustParseAddr("10.9.0.2")
	bridgedIP            = netip.MustParseAddr("10.0.0.3")
)

const (
	serverPort  = 7001
	connections = 5000
)

// ConnectionBench measures the handshakes of new TCP connections through a system, without guests.
type ConnectionBench struct {
	Meter Meter
	Way   string
	Send  func(from int, frame []byte) error
	// Receive returns the next frame for an end, or nil. The frame is valid
	// until the next call.
	Receive func(at int) []byte

	macs [2]ether.MAC
}

var (
	be      = binary.BigEndian
	errLost = errors.New("a frame of the handshake has not arrived")
)

// Run prints the ticks for one handshake.
func (b ConnectionBench) Run() error {
	b.macs = [2]ether.MAC{HostMAC(b.Way, Client), HostMAC(b.Way, Server)}
	own, hop := bridgedIP, ServerIP
	if b.Way == Translated {
		own, hop = privateIP, GatewayIP
	}
	port := uint16(20000)
	syn, err := Await(func() ([]byte, error) { // until all addresses are resolved
		if err := b.Send(Client, arp(1, b.macs[Client], own, ether.Broadcast, hop)); err != nil {
			return nil, err
		}
		time.Sleep(10 * time.Millisecond)
		b.await(Server, packet.TypeIPv4)
		answer := b.await(Client, packet.TypeARP)
		if answer == nil {
			return nil, fmt.Errorf("%v does not answer ARP", hop)
		}
		segment := nettest.Segment(own, ServerIP, 0, 0, nil)
		syn := nettest.Ethernet(ether.MAC(answer[6:]), b.macs[Client], packet.TypeIPv4, nettest.IP(own, ServerIP, 0, nettest.TCP, nil, segment))
		port++
		return syn, b.handshake(syn, port)
	})
	for _, n := range []int{100, connections} {
		var ticks uint64
		if err == nil {
			ticks, err = b.Meter.Ticks(func() (err error) {
				for i := 0; i < n && err == nil; i++ {
					port++
					err = b.handshake(syn, port)
				}
				return err
			})
		}
		if err == nil && n == connections {
			PrintRow(b.Way, ticks, n)
		}
	}
	return err
}

// handshake sends the three frames of a TCP handshake. Their TCP checksums are
// wrong, but neither system checks them.
func (b *ConnectionBench) handshake(frame []byte, port uint16) error {
	be.PutUint16(frame[34:], port)
	be.PutUint16(frame[36:], serverPort)
	for i, flags := range [...]byte{0x02, 0x12, 0x10} {
		be.PutUint32(frame[38:], uint32(1000+i/2))
		be.PutUint32(frame[42:], uint32(1001*min(i, 1)))
		frame[47], frame[48] = flags, 0xFF
		if err := b.Send(i%2, frame); err != nil {
			return err
		}
		if frame = b.await(1-i%2, packet.TypeIPv4); frame == nil {
			return errLost
		}
		swap(frame[:12])
		swap(frame[26:34])
		swap(frame[34:38])
	}
	return nil
}

// swap exchanges the halves of b.
func swap(b []byte) {
	for i, half := 0, len(b)/2; i < half; i++ {
		b[i], b[half+i] = b[half+i], b[i]
	}
}

// await returns the next queued unicast frame that has the EtherType kind.
// Meanwhile it answers ARP requests for the server.
func (b *ConnectionBench) await(at int, kind uint16) []byte {
	for f := b.Receive(at); f != nil; f = b.Receive(at) {
		switch is := be.Uint16(f[12:]); {
		case is == kind && ether.MAC(f) == b.macs[at]:
			return f
		case is == packet.TypeARP && at == Server && f[21] == 1 && netip.AddrFrom4([4]byte(f[38:])) == ServerIP:
			_ = b.Send(Server, arp(2, b.macs[Server], ServerIP, ether.MAC(f[6:]), netip.AddrFrom4([4]byte(f[28:])))) // a lost answer makes the peer ask again
		}
	}
	return nil
}

func arp(operation byte, from ether.MAC, sender netip.Addr, to ether.MAC, target netip.Addr) []byte {
	b := append(append([]byte{0, 1, 8, 0, 6, 4, 0, operation}, from[:]...), sender.AsSlice()...)
	return nettest.Ethernet(to, from, packet.TypeARP, append(append(b, to[:]...), target.AsSlice()...))
}
