package firewall

import (
	"math"
	"math/bits"
	"net/netip"
	"sync/atomic"

	"ringo/network/conntrack"
)

// Service is a range of destination ports of a protocol, or of ICMP types. Other protocols have the port 0.
type Service struct {
	Protocol    uint8
	First, Last uint16
}

// Rule allows or denies new connections.
type Rule struct {
	Allow bool
	// The rule matches a connection to one of Services whose remote address is in Peers or Sets. AnyService and AnyPeer
	// each lift one of the two conditions.
	Services            []Service
	Peers               []netip.Prefix
	Sets                []*Set
	AnyService, AnyPeer bool
}

// Set has peers that several rules may name. A chain compiles it once for all of them.
type Set struct{ Peers []netip.Prefix }

// Chain is a compiled list of rules, of which the first that matches decides. Filters may share it.
type Chain struct {
	Name string

	allow          []bool
	anyPeer        []bool
	hits           []atomic.Uint64
	services       ranges
	peers4, peers6 ranges
}

// Compile builds a chain from rules. last is nil, or the previous chain with the same number of rules, whose hit
// counters the new chain continues.
func Compile(name string, rules []Rule, last *Chain) *Chain {
	c := &Chain{Name: name, hits: make([]atomic.Uint64, len(rules))}
	if last != nil {
		c.hits = last.hits
	}
	var services, peers4, peers6 []span
	addPeers := func(owner int, peers []netip.Prefix) {
		for _, p := range peers {
			if p.Addr().Is4() {
				peers4 = append(peers4, prefixSpan(owner, p))
			} else {
				peers6 = append(peers6, prefixSpan(owner, p))
			}
		}
	}
	var users [][]uint64 // for each Set, the rules that name it
	places := map[*Set]int{}
	for i, r := range rules {
		c.allow = append(c.allow, r.Allow)
		c.anyPeer = append(c.anyPeer, r.AnyPeer)
		all := span{i, number{}, number{Hi: math.MaxUint64, Lo: math.MaxUint64}}
		if r.AnyService {
			services = append(services, all)
		}
		if r.AnyPeer {
			peers4, peers6 = append(peers4, all), append(peers6, all)
		}
		for _, s := range r.Services {
			services = append(services, span{i, serviceNumber(s.Protocol, s.First), serviceNumber(s.Protocol, s.Last)})
		}
		addPeers(i, r.Peers)
		for _, s := range r.Sets {
			if _, known := places[s]; !known {
				addPeers(len(rules)+len(users), s.Peers)
				places[s], users = len(users), append(users, make([]uint64, words(len(rules))))
			}
			users[places[s]][i/64] |= 1 << (i % 64)
		}
	}
	c.services, c.peers4, c.peers6 = newRanges(services, len(rules), nil), newRanges(peers4, len(rules), users), newRanges(peers6, len(rules), users)
	return c
}

func serviceNumber(protocol uint8, port uint16) number {
	return number{Lo: uint64(protocol)<<16 | uint64(port)}
}

func prefixSpan(owner int, p netip.Prefix) span {
	first := conntrack.AddrOf(p.Masked().Addr())
	host := p.Addr().BitLen() - p.Bits()
	last := number{Hi: first.Hi | (1<<max(host-64, 0) - 1), Lo: first.Lo | (1<<min(host, 64) - 1)}
	return span{owner, first, last}
}

// Hits returns how many packets a rule has decided: the first packet of each allowed connection, and each denied
// packet.
func (c *Chain) Hits(rule int) uint64 { return c.hits[rule].Load() }

// match returns the index of the first rule that matches a connection, or -1. d is the connection's original direction.
func (c *Chain) match(k *conntrack.Tuple, d conntrack.Direction) int {
	peers := &c.peers4
	if k.IPv6 {
		peers = &c.peers6
	}
	byPeer := peers.rules(k.Remote)
	for i, word := range c.services.rules(serviceNumber(k.Protocol, k.Service(d))) {
		word &= byPeer[i]
		if word != 0 {
			return i*64 + bits.TrailingZeros64(word)
		}
	}
	return -1
}

// Policy has the chains of a NIC by direction. A direction with a chain drops what no rule allows.
type Policy struct {
	Chains [2][]*Chain
	Log    bool // makes Filter.Dropped list dropped packets
}

// Verdict is the decision on a new connection.
type Verdict struct {
	Allow bool
	Chain *Chain // nil if no rule matches
	Rule  int
}

// deniesPeer reports whether the verdict comes from a rule that denies certain peers.
func (v Verdict) deniesPeer() bool { return !v.Allow && v.Chain != nil && !v.Chain.anyPeer[v.Rule] }

func (v Verdict) countHit() {
	if v.Chain != nil {
		v.Chain.hits[v.Rule].Add(1)
	}
}

// Decide returns the verdict on a new connection whose original direction is d. It counts no hit.
func (p *Policy) Decide(k *conntrack.Tuple, d conntrack.Direction) Verdict {
	chains := p.Chains[d&1]
	for _, c := range chains {
		if i := c.match(k, d); i >= 0 {
			return Verdict{c.allow[i], c, i}
		}
	}
	return Verdict{Allow: len(chains) == 0}
}
