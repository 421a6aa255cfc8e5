package nat

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/packet"
)

// Settings are the properties of a NAT network that can change.
type Settings struct {
	Via    *Outside // nil: guests cannot reach the outside
	MTU    int
	Domain string // the domain name that DHCP announces
	// NICs lists all NICs on the network. If two would get the same address, the earlier one gets it.
	NICs     []NIC
	Forwards []Forward
	// Guests may open no connection to these targets. The router's other networks are always forbidden.
	// Of the node's addresses on Via, guests reach the forwarded ports and no others.
	Forbidden []Target
}

// Target is a port of TCP and UDP in a subnet. Port 0 stands for all traffic.
type Target struct {
	Subnet netip.Prefix
	Port   uint16
}

type target struct {
	subnet
	port uint16
}

// A Forward passes connections that arrive at a port of the node on to a guest.
type Forward struct {
	Protocol uint8
	Port     uint16
	VM       string     // the target, unless Address is valid
	Address  netip.Addr // in the subnet
	To       uint16     // the guest's port
	More     uint16     // so many ports after Port lead to those after To
}

// guestPort returns the port to which one of the forward's ports leads.
func (f *Forward) guestPort(port uint16) uint16 { return f.To + (port - f.Port) }

type forward struct {
	Forward
	accepted uint64
}

// Inside is the gateway of a NAT network. It is the receiver of a port of that network's switch.
type Inside struct {
	router  *Router
	link    link
	prefix  netip.Prefix
	subnet  subnet
	gateway addr
	log     func(format string, args ...any)

	// Under the router's lock.
	settings  Settings
	via       *Outside
	forbidden []target
	forwards  map[Service]*forward
	local     *link // see Local; nil while nobody is connected
	addressTable
	drops [drops]uint64
}

// AddInside adds the gateway of a subnet, whose prefix is /16 to /30. The gateway has the subnet's first address. log
// is called with the router's lock held.
func (r *Router) AddInside(port ether.Port, mac ether.MAC, prefix netip.Prefix, log func(string, ...any)) *Inside {
	s := subnetFrom(prefix)
	in := &Inside{router: r, link: link{port: port, mac: mac}, prefix: prefix, subnet: s, gateway: s.base + 1, log: log}
	in.byAddress, in.byMAC = make([]*guest, ^s.mask+1), map[ether.MAC]*guest{}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.insides = append(r.insides, in)
	return in
}

// Close ends the network's connections.
func (in *Inside) Close() {
	r := in.router
	r.mu.Lock()
	defer r.mu.Unlock()
	in.via = nil
	r.insides = slices.DeleteFunc(r.insides, func(other *Inside) bool { return other == in })
	r.sweep()
}

// Configure replaces the settings. It keeps the slices in s, so the caller must not change them. Connections that the
// new settings allow continue.
func (in *Inside) Configure(s Settings) {
	r, via := in.router, s.Via
	s.Via = nil // via is compared by identity, not deeply
	r.mu.Lock()
	defer r.mu.Unlock()
	if via == in.via && reflect.DeepEqual(s, in.settings) {
		return
	}
	in.settings = s
	in.via = via
	in.link.mtu = s.MTU
	in.forbidden = nil
	for _, t := range s.Forbidden {
		if t.Subnet.Addr().Is4() {
			in.forbidden = append(in.forbidden, target{subnetFrom(t.Subnet), t.Port})
		}
	}
	last := in.forwards
	in.forwards = map[Service]*forward{}
	for _, f := range s.Forwards {
		counted := last[Service{uint16(f.Protocol), f.Port}]
		if counted == nil || counted.Forward != f {
			counted = &forward{Forward: f}
		}
		for n := range int(f.More) + 1 {
			in.forwards[Service{uint16(f.Protocol), f.Port + uint16(n)}] = counted
		}
	}
	in.setNICs(s.NICs)
	r.assignShares()
	r.sweep()
}

// Lookup returns the address of a running VM. It ignores the case of the name. known is true for a stopped VM too.
func (in *Inside) Lookup(vm string) (a netip.Addr, known bool) {
	in.router.mu.Lock()
	defer in.router.mu.Unlock()
	g := in.byName[strings.ToLower(vm)]
	if g != nil && g.Running && g.address() != 0 {
		a = g.address().ip()
	}
	return a, g != nil
}

// VMAt returns the VM that has an address, or "".
func (in *Inside) VMAt(a netip.Addr) (vm string) {
	in.router.mu.Lock()
	defer in.router.mu.Unlock()
	if g := in.guestAt(addrFrom(a)); g != nil {
		return g.VM
	}
	return ""
}

func insideOf(list []*Inside, a addr) *Inside {
	for _, in := range list {
		if in.subnet.contains(a) {
			return in
		}
	}
	return nil
}

// allows reports whether a guest may open a connection. The lock is held.
func (in *Inside) allows(k *conntrack.Tuple) bool {
	to := addrOf(k.Remote)
	if in.via.owns(to) {
		_, f := in.via.forwardOf(k.Protocol, k.RemotePort)
		return f != nil
	}
	if !to.isUnicast() || insideOf(in.router.insides, to) != nil || slices.Contains(in.via.broadcasts, to) {
		return false
	}
	if k.RemotePort == dhcpPort && k.Protocol == packet.ProtocolUDP { // a DHCP server outside would take the guest for the node
		return false
	}
	for _, t := range in.forbidden {
		if t.contains(to) && (t.port == 0 || t.port == k.RemotePort) {
			return false
		}
	}
	return true
}

// target is the address that a forward leads to now; 0 if its VM has none.
func (in *Inside) target(f *Forward) addr {
	if f.Address.IsValid() {
		return addrFrom(f.Address)
	}
	if g := in.byName[f.VM]; g != nil && in.guestAt(g.address()) == g { // another VM may have reserved it too
		return g.address()
	}
	return 0
}

// stillAllows reports whether the current settings allow an existing connection. The lock is held.
func (in *Inside) stillAllows(id conntrack.ID) bool {
	t := in.router.table
	c, k, translated := t.Conn(id), t.Tuple(id), t.Translated(id)
	g := in.guestAt(addrOf(k.Local))
	if g == nil || g.generation != c.Generation || in.via == nil || in.via.id != translated.VLAN || !in.via.owns(addrOf(translated.Local)) {
		return false
	}
	if c.Original == conntrack.Out {
		return in.allows(k)
	}
	f := in.forwards[Service{uint16(k.Protocol), translated.LocalPort}]
	return f != nil && f.guestPort(translated.LocalPort) == k.LocalPort && (addrFrom(f.Address) == addrOf(k.Local) || in.byName[f.VM] == g || in.awaitsRename(f, g))
}

// awaitsRename reports whether a forward still has the name that its guest had until a rename. The settings change a
// moment after the VM, and its open connections must outlast that moment.
func (in *Inside) awaitsRename(f *forward, g *guest) bool {
	return f.VM != "" && f.VM == g.formerVM && in.byName[f.VM] == nil
}
