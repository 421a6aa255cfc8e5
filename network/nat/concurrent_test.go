package nat

import (
	"net/netip"
	"sync"
	"testing"

	"ringo/network/ether"
	"ringo/network/nettest"
)

// echo is a neighbour that answers ARP and sends datagrams back, within the sender's call.
type echo struct{ r *rig }

func (echo) Features() ether.Features { return nettest.All }

func (e echo) Send(frames []ether.Frame) int {
	for _, f := range frames {
		if b := f.Pieces[0]; be.Uint16(b[12:]) == 0x0806 {
			e.r.fromOutside(arpFrame(2, routerMAC, netip.AddrFrom4([4]byte(b[38:])), nodeIP))
		} else if b[23] == udp {
			to := netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[30:])), be.Uint16(b[36:]))
			e.r.fromOutside(nettest.Ethernet(nodeMAC, routerMAC, 0x0800, datagram(to, sourceOf(b[14:]), nil)))
		}
	}
	return len(frames)
}

// TestRandomChangesUnderTraffic finds panics, deadlocks and, with the race detector, races.
func TestRandomChangesUnderTraffic(t *testing.T) {
	r := newRig(t)
	r.out.link.port = echo{r}
	var all sync.WaitGroup
	for _, n := range []NIC{web, db} {
		all.Go(func() {
			for i := range 3000 {
				to := netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(i / 8)}), 7)
				r.fromGuest(nettest.Ethernet(gatewayMAC, n.MAC, 0x0800, datagram(port(n, uint16(i)), to, nil)))
				r.fromGuest(request(n.MAC, discover, netip.Addr{}))
			}
		})
	}
	for i := range 300 {
		r.change(func(s *Settings) {
			s.NICs[0].Running, s.Via = i%3 != 0, []*Outside{r.out, r.out, r.out, r.out, nil}[i%5]
			s.Forwards = []Forward{{Protocol: udp, Port: uint16(FirstPort + i), VM: "db", To: 7}}
		})
		r.out.Configure([]netip.Prefix{netip.PrefixFrom(nodeIP, 24), prefix("10.0.0.5/8")}[:1+i%2], nil)
		r.in.Status()
	}
	all.Wait()
}
