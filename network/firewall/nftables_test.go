//go:build linux

package firewall

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"ringo/network/conntrack"
	"ringo/network/nettest"
	"ringo/network/packet"
	"ringo/testkit/tier"
)

// router is Linux between two TUN devices, in a network namespace of the test's goroutine.
type router struct {
	t    *testing.T
	tuns [2]int // by the direction of what is written to them
}

var tunNames = [2]string{out: "guest", in: "outside"}

func newRouter(t *testing.T) *router {
	if _, err := exec.LookPath("nft"); err != nil {
		tier.Missing(t, "nft; scripts/install.sh packages installs it")
	}
	runtime.LockOSThread() // for good: the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skipf("it needs a network namespace: %v", err)
	}
	r := &router{t: t}
	for d, name := range tunNames {
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			t.Skipf("it needs TUN devices: %v", err)
		}
		t.Cleanup(func() { _ = unix.Close(fd) })
		request, _ := unix.NewIfreq(name)
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		require.NoError(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
		r.tuns[d] = fd
	}
	// With a queue, a packet that meets one of Linux's own is sent by the other processor, and after the write has returned.
	r.run("qdisc replace dev guest root noqueue\nqdisc replace dev outside root noqueue\n", "tc", "-batch", "-")
	r.run("link set guest up\nlink set outside up\nroute add 10.0.0.0/16 dev guest\nroute add fd00::/16 dev guest\n"+
		"route add 10.1.0.0/16 dev outside\nroute add fd01::/16 dev outside\n", "ip", "-batch", "-")
	load := exec.Command("nft", "table inet f { chain c { ct state new; }; }")
	if text, err := load.CombinedOutput(); err != nil {
		t.Skipf("the kernel has no nftables with connection tracking: %s", text)
	}
	// The tracker checks neither checksums nor windows.
	for name, value := range map[string]string{
		"ipv4/ip_forward": "1", "ipv6/conf/all/forwarding": "1", "netfilter/nf_conntrack_checksum": "0", "netfilter/nf_conntrack_tcp_be_liberal": "1",
	} {
		require.NoError(t, os.WriteFile("/proc/sys/net/"+name, []byte(value), 0))
	}
	return r
}

func (r *router) run(input, program string, args ...string) {
	c := exec.Command(program, args...)
	c.Stdin = strings.NewReader(input)
	text, err := c.CombinedOutput()
	require.NoError(r.t, err, "%s\n%s", text, input)
}

// load writes the rules as an administrator of nftables would.
func (r *router) load(rules [2][]Rule) string {
	text := "flush ruleset\ntable inet f {\nchain forward {\ntype filter hook forward priority 0\nct state established,related accept\n"
	for d, list := range rules {
		if list == nil {
			continue
		}
		from := "iifname " + tunNames[d]
		text += from + " ct state invalid drop\n"
		for _, rule := range list {
			for _, peer := range nftPeers(rule, [2]string{out: "daddr", in: "saddr"}[d]) {
				for _, service := range nftServices(rule) {
					text += fmt.Sprintln(from, peer, service, map[bool]string{true: "accept", false: "drop"}[rule.Allow])
				}
			}
		}
		text += from + " drop\n"
	}
	r.run(text+"}\n}\n", "nft", "-f", "-")
	return text
}

func nftPeers(rule Rule, field string) (all []string) {
	if rule.AnyPeer {
		return []string{""}
	}
	for _, p := range rule.Peers {
		all = append(all, fmt.Sprint(map[bool]string{true: "ip ", false: "ip6 "}[p.Addr().Is4()], field, " ", p))
	}
	return all
}

func nftServices(rule Rule) (all []string) {
	if rule.AnyService {
		return []string{""}
	}
	for _, s := range rule.Services {
		match := fmt.Sprint("meta l4proto ", s.Protocol)
		if s.First != 0 {
			field := map[uint8]string{tcp: "th dport", udp: "th dport", conntrack.ProtocolICMP: "@th,0,8", packet.ProtocolICMPv6: "@th,0,8"}[s.Protocol]
			match += fmt.Sprintf(" %s >= %d %[1]s <= %[3]d", field, s.First, s.Last)
		}
		all = append(all, match)
	}
	return all
}

// passes reports whether Linux forwards a packet, which it does within the write.
func (r *router) passes(s sent) (passed bool) {
	_, err := unix.Write(r.tuns[s.d], s.ip)
	require.NoError(r.t, err)
	for b := make([]byte, 2048); ; {
		n, err := unix.Read(r.tuns[s.d^1], b)
		if err != nil {
			return passed
		}
		passed = passed || n == len(s.ip) && string(b[12:n]) == string(s.ip[12:]) // the rest is its own, such as MLD
	}
}

func peerOf(r *rand.Rand, ipv6 bool) netip.Addr {
	if ipv6 {
		return netip.MustParseAddr(fmt.Sprintf("fd01::%x:%x", r.IntN(2), 1+r.IntN(7)))
	}
	return netip.AddrFrom4([4]byte{10, 1, byte(r.IntN(2)), byte(1 + r.IntN(7))})
}

// usualRules are for the ports 20 to 27 and the addresses of peerOf; nil now and then.
func usualRules(r *rand.Rand) (all []Rule) {
	for range r.IntN(12) {
		rule := Rule{Allow: r.IntN(4) > 0, AnyService: r.IntN(8) == 0, AnyPeer: r.IntN(3) == 0}
		for i := 0; !rule.AnyService && i <= r.IntN(3); i++ {
			port := uint16(20 + r.IntN(8))
			choices := []Service{
				{tcp, port, port + uint16(r.IntN(4))}, {udp, port, port + uint16(r.IntN(4))}, {tcp, 0, 0xFFFF}, {50, 0, 0xFFFF},
				{conntrack.ProtocolICMP, 8, 8}, {packet.ProtocolICMPv6, 128, 128},
			}
			rule.Services = append(rule.Services, choices[r.IntN(len(choices))])
		}
		for i := 0; !rule.AnyPeer && i <= r.IntN(3); i++ {
			a := peerOf(r, r.IntN(2) == 0)
			rule.Peers = append(rule.Peers, netip.PrefixFrom(a, a.BitLen()-r.IntN(12)).Masked())
		}
		all = append(all, rule)
	}
	return all
}

// conversation is what two hosts send, whether or not it arrives. Its guest has an address of its own.
func conversation(r *rand.Rand, number int) []sent {
	guest := netip.AddrFrom4([4]byte{10, 0, byte(number >> 8), byte(number)})
	if r.IntN(2) == 0 {
		guest = netip.MustParseAddr(fmt.Sprintf("fd00::%x", number))
	}
	f := flow{out: netip.AddrPortFrom(guest, uint16(20+r.IntN(8))), in: netip.AddrPortFrom(peerOf(r, guest.Is6()), uint16(20+r.IntN(8)))}
	a := conntrack.Direction(r.IntN(2))
	b, esp := a^1, []byte{0, 0, 0, 1, 0, 0, 0, 1}
	open := []sent{f.tcp(a, syn), f.tcp(b, syn|ack), f.tcp(a, ack), f.tcp(b, ack)}
	all := [][]sent{
		append(open, f.tcp(a, fin|ack), f.tcp(b, fin|ack), f.tcp(a, ack), f.tcp(b, syn), f.tcp(a, syn|ack)),
		append(open, f.unreachable(f.tcp(a, ack)), f.tcp(b, syn|fin), f.tcp(a, 0), f.tcp(a, ack), f.tcp(b, rst)),
		{f.tcp(a, syn), f.tcp(a, syn), f.tcp(b, rst|ack)},
		{f.tcp(a, syn|ack), f.tcp(a, fin|ack), f.tcp(a, rst), f.tcp(a, ack), f.tcp(b, ack), f.tcp(a, ack)},
		{f.udp(a), f.unreachable(f.udp(a)), f.udp(b), f.udp(a), f.tcp(b, syn)},
		{f.unreachable(f.udp(a)), f.pong(a, 7), f.ping(a, 7), f.pong(b, 7), f.pong(b, 9), f.ping(b, 7), f.unreachable(f.ping(a, 7))},
		{f.ip(a, 50, esp), f.ip(b, 50, esp), f.ip(b, 99, esp), f.ip(a, 99, esp)},
	}
	return all[r.IntN(len(all))]
}

// isReplyToDeniedPeer reports whether a packet is TCP data from the end with the lower port, to which a rule against that
// peer denies connections. Ringo does not pick such a session up, and nftables does.
func isReplyToDeniedPeer(t *testing.T, rules Policy, s sent) bool {
	var p packet.Packet
	var h conntrack.Headers
	require.NoError(t, p.Open(new(nettest.Frame(s.frame()))))
	h.Parse(&p, s.d, 0)
	return h.Flags == ack && h.Service(s.d^1) <= h.Service(s.d) && rules.Decide(&h.Tuple, s.d^1).deniesPeer()
}

func TestVerdictsAreThoseOfNftables(t *testing.T) {
	linux, number, counts := newRouter(t), 0, map[bool]int{}
	for seed := range uint64(tier.Pick(15, 150, 600)) {
		r := rand.New(rand.NewPCG(seed, 0))
		rules := [2][]Rule{usualRules(r), usualRules(r)}
		text, own := linux.load(rules), newNIC(t, rules[in], rules[out])
		own.KnowsAllSessions()
		var talks [][]sent
		for range 100 {
			number++
			talks = append(talks, conversation(r, number))
		}
		for step := 0; len(talks) > 0; step++ {
			i := r.IntN(len(talks))
			s := talks[i][0]
			want, got := linux.passes(s), own.passes(s)
			if want && !got && isReplyToDeniedPeer(t, own.policy, s) {
				talks = slices.Delete(talks, i, i+1)
				continue
			}
			require.Equal(t, want, got, "seed %d, step %d, %d more: % x\n%s", seed, step, len(talks[i])-1, s.ip, text)
			counts[want]++
			if talks[i] = talks[i][1:]; len(talks[i]) == 0 {
				talks = append(talks[:i], talks[i+1:]...)
			}
		}
	}
	t.Logf("%d packets pass, and %d are dropped", counts[true], counts[false])
	require.Greater(t, min(counts[true], counts[false]), (counts[true]+counts[false])/5)
}
