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

// NIC describes a VM's NIC on a NAT network.
type NIC struct {
	VM      string
	MAC     ether.MAC
	Running bool
	// Reserved addresses can be used only by the NICs that list them here. DHCP offers the first one.
	Reserved []netip.Addr
	// Seeded addresses were chosen by the VM's owner. They count as reserved, and come before Reserved. An address is
	// skipped if another running VM uses it, or another NIC has it in Reserved.
	Seeded []netip.Addr
	// Allowed lists the addresses that the switch lets the NIC use. An empty list allows all.
	Allowed []netip.Prefix
}

const (
	maxStatic    = 16 // addresses that one guest may take without DHCP
	maxExtraMACs = 64 // of a network
)

// guest is a NIC, or an extra MAC address of one, which has no VM.
type guest struct {
	NIC
	// generation is unique in the router, and changes when the guest stops. So a connection never reaches a later user
	// of its address.
	generation uint32
	share      conntrack.Share
	lease      addr // 0 if no address was left
	usesLease  bool
	static     []addr // the oldest first
	seen       time.Duration
	limiter    limiter
	toLocal    limiter

	nextWarning time.Duration // the earliest time for the next warning about a conflict
	formerVM    string        // the name of its VM before the last rename
}

// addressTable says which guest has which address of a subnet. It is never stored on a disk: leases follow from the MAC
// addresses, and static addresses are learned from frames.
type addressTable struct {
	byAddress []*guest // by the offset in the subnet
	nics      []*guest
	extras    []*guest
	byMAC     map[ether.MAC]*guest
	byName    map[string]*guest // the first NIC of a VM, by its name as it is and in lower case
}

// address returns the address to which the guest's name resolves.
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

// guestAt returns the guest that has an address. It returns nil if the address is free or outside the subnet.
func (in *Inside) guestAt(a addr) *guest {
	if at := uint(a - in.subnet.base); at < uint(len(in.byAddress)) {
		return in.byAddress[at]
	}
	return nil
}

func (in *Inside) isForGuests(a addr) bool { return a > in.gateway && a < in.subnet.broadcast() }
func (in *Inside) isFree(a addr) bool      { return in.isForGuests(a) && in.guestAt(a) == nil }

// assign takes an address from the guest that has it, and gives it to g. If g is nil, the address becomes free.
func (in *Inside) assign(a addr, g *guest) {
	if last := in.guestAt(a); last != nil {
		last.static = slices.DeleteFunc(last.static, func(b addr) bool { return a == b })
		if last.lease == a && !last.reserves(a) {
			last.lease, last.usesLease = 0, false
		}
	}
	in.byAddress[a-in.subnet.base] = g
}

// setLease replaces a guest's lease. a may be 0.
func (in *Inside) setLease(g *guest, a addr) {
	if in.guestAt(g.lease) == g && !g.reserves(g.lease) {
		in.assign(g.lease, nil)
	}
	if a != 0 {
		in.assign(a, g)
	}
	g.lease = a
}

func (r *Router) nextGeneration() uint32 {
	r.generation++
	return r.generation
}

// setNICs rebuilds the address table. It assigns reserved addresses first, then the addresses that guests already had,
// and then new leases.
func (in *Inside) setNICs(list []NIC) {
	list = in.withSeeded(list)
	last := in.byMAC
	in.nics, in.byMAC, in.byName = nil, map[ether.MAC]*guest{}, map[string]*guest{}
	clear(in.byAddress)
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

// withSeeded returns a copy of list in which each seeded address is reserved, unless that would take it from another
// NIC.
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
			h := in.guestAt(addrFrom(a))
			return h != nil && h.MAC != n.MAC && h.Running && running[h.MAC] && (h.usesLease || h.lease != addrFrom(a))
		}
		if seeded := slices.DeleteFunc(slices.Clone(n.Seeded), taken); len(seeded) > 0 {
			n.Reserved = slices.Concat(seeded, n.Reserved)
		}
	}
	return list
}

// addNIC enters a NIC with its reservations. g is the guest that had its MAC address before, or nil.
func (in *Inside) addNIC(n NIC, g *guest) {
	if g == nil {
		g = &guest{static: make([]addr, 0, maxStatic)}
	}
	if g.generation == 0 || g.Running && !n.Running {
		g.generation, g.usesLease, g.static = in.router.nextGeneration(), false, g.static[:0]
	}
	n.Reserved = slices.DeleteFunc(slices.Clone(n.Reserved), func(a netip.Addr) bool { return !in.isForGuests(addrFrom(a)) })
	if g.VM != n.VM {
		g.formerVM = g.VM
	}
	g.NIC, in.nics, in.byMAC[n.MAC] = n, append(in.nics, g), g
	for _, name := range []string{n.VM, strings.ToLower(n.VM)} {
		if other := in.byName[name]; other == nil || name == n.VM && other.VM != name {
			in.byName[name] = g
		}
	}
	for _, a := range n.Reserved {
		if other := in.guestAt(addrFrom(a)); other == nil || n.Running && !other.Running {
			in.byAddress[addrFrom(a)-in.subnet.base] = g
		}
	}
}

// restore gives a guest the addresses that it had, unless they are reserved now.
func (in *Inside) restore(g *guest) {
	take := func(a addr) bool {
		if in.isFree(a) {
			in.byAddress[a-in.subnet.base] = g
		}
		return in.guestAt(a) == g
	}
	if was := g.lease; len(g.Reserved) > 0 && !g.reserves(was) || len(g.Reserved) == 0 && !(g.mayLease(was) && take(was)) {
		if other := in.guestAt(was); other != nil && other != g && g.usesLease {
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

// choose finds an address other than not for a lease. It returns 0 if there is none.
//
// The search begins at a hash of the MAC address. That hash must never change, since leases are not stored. The first
// eighth of the subnet is meant for static addresses, so it is searched last. If no address is free, a running VM gets
// one that is neither reserved nor leased by another running VM.
func (in *Inside) choose(g *guest, not addr) (spare addr) {
	first, end := in.gateway+1, in.subnet.broadcast()
	pool := max(first, in.subnet.base+addr(len(in.byAddress)/8))
	sum := sha256.Sum256(g.MAC[:])
	start := addrAt(sum[:]) % (end - pool)
	for i := range end - first {
		a := end - 1 - i
		if i < end-pool {
			a = pool + (start+i)%(end-pool)
		}
		switch h := in.guestAt(a); {
		case a == not || !g.mayLease(a):
		case h == nil:
			return a
		case spare == 0 && g.Running && g.VM != "" && !h.reserves(a) && (h.VM == "" || !h.Running || h.lease != a):
			spare = a
		}
	}
	return spare
}

// guestOf returns the guest with a MAC address, and adds one for an unknown address. It returns nil if the network has
// too many extra MAC addresses.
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
			in.assign(idle.static[0], nil)
		}
		delete(in.byMAC, idle.MAC)
		in.extras = slices.Delete(in.extras, i, i+1)
	}
	g := &guest{MAC: mac, Running: true, generation: r.nextGeneration(), seen: r.now}
	in.extras, in.byMAC[mac] = append(in.extras, g), g
	return g
}

// claim handles a guest that uses the address a. It returns the guest, or nil if the guest may not use the address.
//
// A guest may take any free address. By ARP it may also take another guest's static address, or an address that both
// have reserved. Failover between guests needs that.
func (in *Inside) claim(mac ether.MAC, a addr, byARP bool) *guest {
	if !in.isForGuests(a) {
		return nil
	}
	last, g := in.guestAt(a), in.guestOf(mac)
	switch {
	case g == nil:
		return nil
	case g == last:
	case last == nil, byARP && last.lease != a && !last.reserves(a):
		if len(g.static) == maxStatic {
			in.assign(g.static[0], nil)
		}
		in.assign(a, g)
		g.static = append(g.static, a)
	case byARP && g.reserves(a):
		in.assign(a, g)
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
