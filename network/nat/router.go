package nat

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/network/conntrack"
)

const (
	// FirstPort is the lowest source port of a translated connection. The node's own are below it.
	FirstPort = 24000
	// MaxConnections is the size of a router's table. There are more ports, so that no guest can use up
	// those to one server.
	MaxConnections = 32768
)

var (
	be          = binary.BigEndian
	tableConfig = conntrack.Config{Size: MaxConnections, Aliases: true}
)

// Router has the connections of a node's NAT networks, whose subnets do not overlap. An entry's key is
// as the guest sees it, and its Mark is the guest's id. Its alias is as the outside sees it, with
// the id of the Outside as VLAN.
type Router struct {
	clock  func() time.Duration
	failed func(reason any, stack []byte)
	spare  atomic.Pointer[work] // cheaper than works, while there is one sender
	works  sync.Pool            // of *work

	mu       sync.Mutex
	now      time.Duration // of the last frame; those of several senders may be out of order
	table    *conntrack.Table
	insides  []*Inside
	outsides []*Outside
	shares   map[string]conntrack.Share // by the names of running VMs
	held     [maxHeld]heldFrame
	guestID  uint32 // the last one
	ipID     uint16 // of the last fragmented datagram
}

// Cost is the memory of a router, in bytes.
func Cost() uint64 { return tableConfig.Cost() + maxHeld*(heldSize+256) }

// New makes a router without networks. failed gets a panic, which has cost some frames.
func New(clock func() time.Duration, failed func(reason any, stack []byte)) *Router {
	r := &Router{clock: clock, failed: failed, table: conntrack.New(tableConfig)}
	r.works.New = func() any { return new(work) }
	return r
}

// sweep removes the connections that the settings no longer allow. The lock is held.
func (r *Router) sweep() {
	for id := range r.table.Connections {
		if in := insideOf(r.insides, addrOf(r.table.Key(id).Local)); in == nil || !in.keeps(id) {
			r.table.Remove(id)
		}
	}
}

// guestShares is how many shares there are for connections that guests open. As many again are for
// those through forwards, so that a flood from outside leaves a guest its own. Share 0 is for MAC
// addresses that are no NIC's own.
const guestShares = 512

// assignShares gives each running VM the share that the fewest others have. The lock is held.
func (r *Router) assignShares() {
	last := r.shares
	r.shares = map[string]conntrack.Share{}
	var users [guestShares]int
	for _, s := range last {
		users[s]++
	}
	for _, in := range r.insides {
		for _, g := range in.nics {
			if !g.Running {
				continue
			}
			if r.shares[g.VM] == 0 {
				s := last[g.VM]
				if s == 0 {
					s = conntrack.Share(1 + slices.Index(users[1:], slices.Min(users[1:])))
					users[s]++
				}
				r.shares[g.VM] = s
			}
			g.share = r.shares[g.VM]
		}
	}
}

// addr is an IPv4 address.
type addr uint32

func addrOf(a conntrack.Addr) addr { return addr(a.Lo) }
func addrAt(b []byte) addr         { return addr(be.Uint32(b)) }

// addrFrom is 0 for what is no IPv4 address.
func addrFrom(a netip.Addr) addr {
	if !a.Is4() {
		return 0
	}
	b := a.As4()
	return addrAt(b[:])
}

func (a addr) key() conntrack.Addr { return conntrack.Addr{Lo: uint64(a)} }
func (a addr) ip() netip.Addr      { return a.key().IP(false) }

// isUnicast is false for 0/8, loopback, link-local, multicast and reserved addresses.
func (a addr) isUnicast() bool {
	return a>>24 != 0 && a>>24 != 127 && a>>16 != 169<<8|254 && a>>24 < 224
}

// subnet is an IPv4 prefix.
type subnet struct{ base, mask addr }

func subnetFrom(p netip.Prefix) subnet {
	mask := ^addr(0) << (32 - p.Bits())
	return subnet{addrFrom(p.Addr()) & mask, mask}
}

func (s subnet) contains(a addr) bool { return a&s.mask == s.base }
func (s subnet) broadcast() addr      { return s.base | ^s.mask }

// limiter bounds the work that the node does for somebody.
type limiter struct {
	second time.Duration
	used   int
}

const (
	repliesPerSecond = 100  // ICMP errors, ARP requests and DHCP replies
	localPerSecond   = 2000 // a guest's packets for the gateway's stack
)

func (l *limiter) allows(now time.Duration) bool { return l.allowsUpTo(repliesPerSecond, now) }

func (l *limiter) allowsUpTo(perSecond int, now time.Duration) bool {
	if second := now / time.Second; second != l.second {
		l.second, l.used = second, 0
	}
	l.used++
	return l.used <= perSecond
}
