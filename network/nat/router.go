package nat

import (
	"encoding/binary"
	"hash/maphash"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/network/conntrack"
)

const (
	// FirstPort is the lowest source port of a translated connection. The node's own connections use ports below it.
	FirstPort = 24000
	// MaxConnections is the size of a router's table. There are more source ports than entries, so no guest can use up
	// the ports towards one server.
	MaxConnections = 32768
)

var (
	be          = binary.BigEndian
	tableConfig = conntrack.Config{Size: MaxConnections, NAT: true}
)

// A Router tracks the connections of all NAT networks of a node. Their subnets do not overlap.
//
// A connection's tuple has the guest's address and port. Its translated tuple has the node's address and port, and the
// id of the Outside instead of a VLAN. Its Generation is the generation of the guest that it belongs to.
type Router struct {
	clock    func() time.Duration
	failed   func(reason any, stack []byte)
	spare    atomic.Pointer[packetContext] // cheaper than contexts while there is only one sender
	contexts sync.Pool                     // of *packetContext

	mu         sync.Mutex
	now        time.Duration // the latest time of any frame; senders read the clock before they lock
	table      *conntrack.Table
	mappings   mappings
	insides    []*Inside
	outsides   []*Outside
	shares     map[string]conntrack.Share // by the names of running VMs
	held       [maxHeld]heldFrame
	generation uint32 // the last generation that a guest has got
	ipID       uint16 // the IP identification of the last datagram that left in fragments
}

// Cost is the memory of a router, in bytes.
func Cost() uint64 { return tableConfig.Cost() + 2*4*guestPorts + maxHeld*(heldSize+256) }

// New returns a router without networks. If routing panics, the frames of that call are lost, and failed is called.
func New(clock func() time.Duration, failed func(reason any, stack []byte)) *Router {
	r := &Router{clock: clock, failed: failed, table: conntrack.New(tableConfig)}
	r.mappings.seed = maphash.MakeSeed()
	r.contexts.New = func() any { return new(packetContext) }
	return r
}

// sweep removes the connections that the settings no longer allow. The lock is held.
func (r *Router) sweep() {
	for id := range r.table.Connections {
		if in := insideOf(r.insides, addrOf(r.table.Tuple(id).Local)); in == nil || !in.stillAllows(id) {
			r.table.Remove(id)
		}
	}
}

// guestShares is the number of shares for connections that guests open. There are as many again for connections that
// come in through forwards, so that a flood from outside cannot use up a guest's own share. Share 0 is for extra MAC
// addresses.
const guestShares = 512

// assignShares gives each newly running VM the share that the fewest other VMs have. The lock is held.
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

// addrFrom converts an IPv4 address. It returns 0 for any other.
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

// A limiter counts events in the current second, to limit the work that a guest or the outside can cause.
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
