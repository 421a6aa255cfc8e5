package nat

import (
	"crypto/sha256"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringo/network/conntrack"
	"ringo/network/ether"
)

// NIC is that of a VM on a NAT network.
type NIC struct {
	VM      string
	MAC     ether.MAC
	Running bool
	// Reserved addresses are only for the NICs that have them here. DHCP gives the first one.
	Reserved []netip.Addr
	// Seeded addresses are reserved too, and come first, unless another running VM uses them or any NIC has them in
	// Reserved. The VM's owner has chosen them.
	Seeded []netip.Addr
	// Allowed has all addresses that the switch lets it use; none is any.
	Allowed []netip.Prefix
}

const (
	maxStatic    = 16 // addresses that a guest has taken by itself
	maxExtraMACs = 64 // of a network
)

// guest is a NIC, or an extra MAC address of one, which has no VM.
type guest struct {
	NIC
	id        uint32 // changes when it stops
	share     conntrack.Share
	lease     addr // 0 if there was none left
	usesLease bool
	static    []addr // the oldest first
	seen      time.Duration
	limiter   limiter
	toLocal   limiter

	nextWarning time.Duration // of a conflict
}

// addressTable says who has which address of a subnet. Nothing of it is stored: leases follow from
// the MAC addresses, and static addresses are learned from frames.
type addressTable struct {
	holders []*guest // by the offset in the subnet
	nics    []*guest
	extras  []*guest
	byMAC   map[ether.MAC]*guest
	byName  map[string]*guest // the first NIC of a VM, by its name as it is and in lower case
}

// address is the one that stands for the guest's name.
func (g *guest) address() addr {
	if !g.usesLease && len(g.static) > 0 {
		return g.static[0]
	}
	return g.lease
}

func (g *guest) use(a addr, now time.Duration) {
	g.seen = now
	if a == g.lease {
		g.usesLease = true
	}
}

func (g *guest) reserves(a addr) bool { return slices.Contains(g.Reserved, a.ip()) }

// mayLease reports whether an address fits the NIC's definition.
func (g *guest) mayLease(a addr) bool {
	if len(g.Reserved) > 0 {
		return g.reserves(a)
	}
	return len(g.Allowed) == 0 || slices.ContainsFunc(g.Allowed, func(p netip.Prefix) bool { return p.Contains(a.ip()) })
}

// holder is nil for an address that nobody has, also outside the subnet.
func (in *Inside) holder(a addr) *guest {
	if at := uint(a - in.subnet.base); at < uint(len(in.holders)) {
		return in.holders[at]
	}
	return nil
}

func (in *Inside) isForGuests(a addr) bool { return a > in.gateway && a < in.subnet.broadcast() }
func (in *Inside) isFree(a addr) bool      { return in.isForGuests(a) && in.holder(a) == nil }

// give takes an address from its holder. g may be nil.
func (in *Inside) give(a addr, g *guest) {
	if last := in.holder(a); last != nil {
		last.static = slices.DeleteFunc(last.static, func(b addr) bool { return a == b })
		if last.lease == a && !last.reserves(a) {
			last.lease, last.usesLease = 0, false
		}
	}
	in.holders[a-in.subnet.base] = g
}

// setLease replaces a guest's lease. a may be 0.
func (in *Inside) setLease(g *guest, a addr) {
	if in.holder(g.lease) == g && !g.reserves(g.lease) {
		in.give(g.lease, nil)
	}
	if a != 0 {
		in.give(a, g)
	}
	g.lease = a
}

func (r *Router) nextID() uint32 {
	r.guestID++
	return r.guestID
}

// setNICs makes the table anew. Reservations come first, then what guests have already.
func (in *Inside) setNICs(list []NIC) {
	list = in.withSeeded(list)
	last := in.byMAC
	in.nics, in.byMAC, in.byName = nil, map[ether.MAC]*guest{}, map[string]*guest{}
	clear(in.holders)
	for _, n := range list {
		if in.byMAC[n.MAC] == nil {
			in.addNIC(n, last[n.MAC])
		}
	}
	in.extras = slices.DeleteFunc(in.extras, func(g *guest) bool { return in.byMAC[g.MAC] != nil })
	for _, g := range slices.Concat(in.nics, in.extras) {
		in.byMAC[g.MAC] = g
		in.restore(g)
	}
	for _, g := range in.nics {
		if g.lease == 0 {
			in.setLease(g, in.choose(g, 0))
		}
	}
}

// withSeeded returns a list in which the seeded addresses that take nothing from others are reserved.
func (in *Inside) withSeeded(list []NIC) []NIC {
	reserved, running := map[netip.Addr]bool{}, map[ether.MAC]bool{}
	for _, n := range list {
		running[n.MAC] = n.Running
		for _, a := range n.Reserved {
			reserved[a] = true
		}
	}
	list = slices.Clone(list)
	for i := range list {
		n := &list[i]
		taken := func(a netip.Addr) bool {
			if reserved[a] {
				return !slices.Contains(n.Reserved, a)
			}
			h := in.holder(addrFrom(a))
			return h != nil && h.MAC != n.MAC && h.Running && running[h.MAC] && (h.usesLease || h.lease != addrFrom(a))
		}
		if seeded := slices.DeleteFunc(slices.Clone(n.Seeded), taken); len(seeded) > 0 {
			n.Reserved = slices.Concat(seeded, n.Reserved)
		}
	}
	return list
}

// addNIC enters a NIC with its reservations. g is what had its MAC address before, or nil.
func (in *Inside) addNIC(n NIC, g *guest) {
	if g == nil {
		g = &guest{static: make([]addr, 0, maxStatic)}
	}
	if g.id == 0 || g.Running && !n.Running {
		g.id, g.usesLease, g.static = in.router.nextID(), false, g.static[:0]
	}
	n.Reserved = slices.DeleteFunc(slices.Clone(n.Reserved), func(a netip.Addr) bool { return !in.isForGuests(addrFrom(a)) })
	g.NIC, in.nics, in.byMAC[n.MAC] = n, append(in.nics, g), g
	for _, name := range []string{n.VM, strings.ToLower(n.VM)} {
		if other := in.byName[name]; other == nil || name == n.VM && other.VM != name {
			in.byName[name] = g
		}
	}
	for _, a := range n.Reserved {
		if other := in.holder(addrFrom(a)); other == nil || n.Running && !other.Running {
			in.holders[addrFrom(a)-in.subnet.base] = g
		}
	}
}

// restore gives a guest the addresses that it had, unless they are reserved now.
func (in *Inside) restore(g *guest) {
	take := func(a addr) bool {
		if in.isFree(a) {
			in.holders[a-in.subnet.base] = g
		}
		return in.holder(a) == g
	}
	if was := g.lease; len(g.Reserved) > 0 && !g.reserves(was) || len(g.Reserved) == 0 && !(g.mayLease(was) && take(was)) {
		if other := in.holder(was); other != nil && other != g && g.usesLease {
			in.log("%v is reserved for VM %s now; %v is cut off until it renews its lease", was.ip(), other.VM, g)
		}
		g.lease, g.usesLease = 0, false
		if len(g.Reserved) > 0 {
			g.lease = addrFrom(g.Reserved[0])
		}
	}
	g.static = slices.DeleteFunc(g.static, func(a addr) bool { return g.reserves(a) || !take(a) })
}

// String names the guest in the log.
func (g *guest) String() string {
	if g.VM == "" {
		return g.MAC.String()
	}
	return "VM " + g.VM
}

// choose finds an address for a lease, other than not; 0 if there is none. The search begins at a hash of the MAC
// address, which must never change. It comes last to the first eighth of the subnet, which is meant for static
// addresses. If all are taken, a running VM gets one that no other running VM has leased.
func (in *Inside) choose(g *guest, not addr) (spare addr) {
	first, end := in.gateway+1, in.subnet.broadcast()
	pool := max(first, in.subnet.base+addr(len(in.holders)/8))
	sum := sha256.Sum256(g.MAC[:])
	start := addrAt(sum[:]) % (end - pool)
	for i := range end - first {
		a := end - 1 - i
		if i < end-pool {
			a = pool + (start+i)%(end-pool)
		}
		switch h := in.holder(a); {
		case a == not || !g.mayLease(a):
		case h == nil:
			return a
		case spare == 0 && g.Running && g.VM != "" && !h.reserves(a) && (h.VM == "" || !h.Running || h.lease != a):
			spare = a
		}
	}
	return spare
}

// guestOf returns the guest with a MAC address; nil if the network has too many extra ones.
func (in *Inside) guestOf(mac ether.MAC) *guest {
	if g := in.byMAC[mac]; g != nil {
		return g
	}
	r := in.router
	if len(in.extras) == maxExtraMACs {
		i := slices.IndexFunc(in.extras, func(g *guest) bool { return r.now-g.seen > LeaseTime })
		if i < 0 {
			return nil
		}
		idle := in.extras[i]
		for in.setLease(idle, 0); len(idle.static) > 0; {
			in.give(idle.static[0], nil)
		}
		delete(in.byMAC, idle.MAC)
		in.extras = slices.Delete(in.extras, i, i+1)
	}
	g := &guest{NIC: NIC{MAC: mac, Running: true}, id: r.nextID(), seen: r.now}
	in.extras, in.byMAC[mac] = append(in.extras, g), g
	return g
}

// claim returns the guest that uses an address; nil if it may not. It may take a free one. By ARP it may also take
// a static one, or one that both have reserved, as failover between guests needs.
func (in *Inside) claim(mac ether.MAC, a addr, byARP bool) *guest {
	if !in.isForGuests(a) {
		return nil
	}
	last, g := in.holder(a), in.guestOf(mac)
	switch {
	case g == nil:
		return nil
	case g == last:
	case last == nil, byARP && last.lease != a && !last.reserves(a):
		if len(g.static) == maxStatic {
			in.give(g.static[0], nil)
		}
		in.give(a, g)
		g.static = append(g.static, a)
	case byARP && g.reserves(a):
		in.give(a, g)
	default:
		if now := in.router.now; now >= g.nextWarning {
			g.nextWarning = now + time.Hour
			in.log("%v uses %v, which belongs to %v; it has no way out from that address, and gets its own by DHCP", g, a.ip(), last)
		}
		return nil
	}
	g.use(a, in.router.now)
	return g
}
