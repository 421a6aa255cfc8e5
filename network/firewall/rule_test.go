package firewall

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/conntrack"
	"ringo/network/nettest"
	"ringo/network/packet"
)

// randomAddr is one of a few, and near the ends of the address space too, so that subnets overlap.
func randomAddr(r *rand.Rand, ipv6 bool) netip.Addr {
	b := make([]byte, 4)
	if ipv6 {
		b = make([]byte, 16)
	}
	fill := byte(0xFF * r.IntN(2))
	for i := range b {
		b[i] = fill
	}
	b[r.IntN(len(b))] ^= byte(1 << r.IntN(8))
	a, _ := netip.AddrFromSlice(b)
	return a
}

func randomRules(r *rand.Rand, n int) (all []Rule) {
	for range n {
		rule := Rule{Allow: r.IntN(2) == 0, AnyService: r.IntN(20) == 0, AnyPeer: r.IntN(20) == 0}
		for range r.IntN(3) {
			first := uint16(r.IntN(40) - 20)
			rule.Services = append(rule.Services, Service{uint8(r.IntN(3) - 1), first, max(first, first+uint16(r.IntN(4)))})
		}
		for range r.IntN(3) {
			a := randomAddr(r, r.IntN(2) == 0)
			rule.Peers = append(rule.Peers, netip.PrefixFrom(a, max(r.IntN(a.BitLen()+1), r.IntN(a.BitLen()+1))))
		}
		all = append(all, rule)
	}
	return all
}

// FuzzClassifier compares compiled chains with a search from the first rule to the last.
func FuzzClassifier(f *testing.F) {
	for seed := range uint64(40) {
		f.Add(seed, uint8(seed*6))
	}
	f.Fuzz(func(t *testing.T, seed uint64, count uint8) {
		r := rand.New(rand.NewPCG(seed, 0))
		rules := randomRules(r, int(count))
		var sets []*Set
		for i, x := range randomRules(r, len(rules)) {
			sets = append(sets, &Set{x.Peers})
			if x.Allow {
				rules[i].Sets = []*Set{sets[r.IntN(len(sets))], sets[r.IntN(len(sets))]}
			}
		}
		c := Compile("test", rules, nil)
		for range 300 {
			peer, protocol, port := randomAddr(r, r.IntN(2) == 0), uint8(r.IntN(3)-1), uint16(r.IntN(40)-20)
			want := slices.IndexFunc(rules, func(x Rule) bool {
				peers := slices.Clone(x.Peers)
				for _, s := range x.Sets {
					peers = append(peers, s.Peers...)
				}
				return (x.AnyPeer || slices.ContainsFunc(peers, func(p netip.Prefix) bool { return p.Contains(peer) })) &&
					(x.AnyService || slices.ContainsFunc(x.Services, func(s Service) bool { return s.Protocol == protocol && s.First <= port && port <= s.Last }))
			})
			k := conntrack.Tuple{Remote: conntrack.AddrOf(peer), IPv6: peer.Is6(), Protocol: protocol, LocalPort: port}
			require.Equal(t, want, c.match(&k, in), "%v %d/%d", peer, protocol, port)
		}
	})
}

// FuzzFrames: whatever a guest and its peers send, no SYN gets to a port that no rule allows.
func FuzzFrames(f *testing.F) {
	for _, x := range []flow{flowOf("10.0.0.2:22", "10.1.0.7:40000"), flowOf("[fd00::2]:22", "[fd01::7]:40000")} {
		for _, s := range []sent{
			x.tcp(out, syn), x.tcp(out, ack), x.udp(out), x.ping(out, 22), x.unreachable(x.tcp(in, syn)),
			x.fragment(in, tcp, 1, 0, x.tcpHeader(in, syn, 0, 0)), x.fragment(in, tcp, 1, 8, make([]byte, 16)),
		} {
			f.Add(s.frame(), x.tcp(in, syn).frame(), s.d == in)
		}
	}
	f.Fuzz(func(t *testing.T, first, second []byte, inbound bool) {
		n := newNIC(t, allow(tcp, 443), nil)
		var p packet.Packet
		if frame := nettest.Frame(first); p.Open(&frame) == nil {
			n.Passes(&p, inbound, 0)
		}
		if frame := nettest.Frame(second); p.Open(&frame) != nil || !n.Passes(&p, true, 0) {
			return
		}
		if at, ok := p.Transport(); ok && at.Protocol == tcp && !at.Rest { // the switch's own parser
			header := p.Head[at.At:]
			require.True(t, header[13]&(syn|ack) != syn || be.Uint16(header[2:]) == 443)
		}
	})
}

func FuzzImport(f *testing.F) {
	n := newNIC(f, nothing, nil)
	n.connect(flowOf("10.0.0.2:22", "10.1.0.7:40000"), out)
	f.Add(n.Export())
	f.Fuzz(func(t *testing.T, records []byte) {
		n := newNIC(t, nothing, nil)
		_, _ = n.Import(records)
		require.LessOrEqual(t, len(n.Export()), len(records))
		n.now = 6 * 24 * time.Hour
		require.Zero(t, n.Stats().Connections)
	})
}
