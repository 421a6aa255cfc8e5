package stack_test

import (
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
)

// dhcpServer offers one address, and another one after that was declined.
type dhcpServer struct {
	link ether.Link

	mu       sync.Mutex
	offers   []string
	declined int
	options  []byte // more of them
}

func (d *dhcpServer) Features() ether.Features { return nettest.All }

func (d *dhcpServer) Send(batch []ether.Frame) int {
	for _, f := range batch {
		b := slices.Concat(f.Pieces...)
		const message = 42
		if len(b) < message+243 || b[37] != 67 {
			continue
		}
		if answer := d.answer(b[message:]); answer != nil {
			server, all := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("255.255.255.255")
			udp := nettest.Datagram(server, all, 67, 68, answer)
			reply := nettest.Frame(nettest.Ethernet(ether.Broadcast, macB, packet.TypeIPv4, nettest.IP(server, all, 0, nettest.UDP, nil, udp)))
			reply.Checksum, reply.CsumStart, reply.CsumOffset = true, 34, 6
			go d.link.Send([]ether.Frame{reply})
		}
	}
	return len(batch)
}

func (d *dhcpServer) answer(query []byte) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	kind := byte(2) // an offer, for a discover
	switch query[242] {
	case 3:
		kind = 5
	case 4:
		d.declined++
		return nil
	}
	b := slices.Clone(query[:240])
	b[0] = 2
	copy(b[16:], netip.MustParseAddr(d.offers[min(d.declined, len(d.offers)-1)]).AsSlice())
	return append(append(b, d.options...), 53, 1, kind, 1, 4, 255, 255, 255, 0, 54, 4, 10, 0, 0, 1, 3, 4, 10, 0, 0, 1, 6, 4, 10, 0, 0, 3, 51, 4, 0, 0, 14, 16, 255)
}

// serveDHCP puts a server on a switch.
func serveDHCP(t *testing.T, sw *vswitch.Switch, offers ...string) *dhcpServer {
	p, err := sw.Add(vswitch.PortConfig{Name: "server", MAC: macB})
	require.NoError(t, err)
	d := &dhcpServer{link: p, offers: offers}
	p.Connect(d)
	return d
}

func TestDHCP(t *testing.T) {
	sw := newSwitch(t, 1500)
	serveDHCP(t, sw, "10.0.0.7")
	s := join(t, sw, macA, stack.Config{DHCP: true, DNS: []netip.Addr{netip.MustParseAddr("10.0.0.9")}})
	require.Eventually(t, func() bool { return len(s.Addresses()) == 1 }, time.Minute, 5*time.Millisecond)
	require.Equal(t, "10.0.0.7/24", s.Addresses()[0].String())
	require.Equal(t, []netip.Addr{netip.MustParseAddr("10.0.0.9"), netip.MustParseAddr("10.0.0.3")}, s.DNS())
}

// TestTakenAddress: what another machine has is declined.
func TestTakenAddress(t *testing.T) {
	sw := newSwitch(t, 1500)
	d := serveDHCP(t, sw, "10.0.0.7", "10.0.0.8")
	join(t, sw, ether.MAC{0x52, 0x54, 0, 0, 0, 0xC}, static("10.0.0.7/24"))
	s := join(t, sw, macA, stack.Config{DHCP: true})
	require.Eventually(t, func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		return d.declined == 1
	}, time.Minute, 5*time.Millisecond)
	require.Empty(t, s.Addresses())
}

func TestALeaseOutlastsALiveRestart(t *testing.T) {
	sw := newSwitch(t, 1500)
	serveDHCP(t, sw, "10.0.0.7")
	s := join(t, sw, macA, stack.Config{DHCP: true})
	require.Eventually(t, func() bool { return s.Lease() != nil }, time.Minute, 5*time.Millisecond)
	lease := s.Lease()

	next := join(t, newSwitch(t, 1500), macA, stack.Config{DHCP: true, Lease: lease})
	require.Equal(t, s.Addresses(), next.Addresses(), "without a server")
	require.Equal(t, s.DNS(), next.DNS())

	lease.Granted = lease.Granted.Add(-lease.Expire)
	require.Empty(t, join(t, newSwitch(t, 1500), macA, stack.Config{DHCP: true, Lease: lease}).Addresses())
}
