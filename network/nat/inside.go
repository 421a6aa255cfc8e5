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

// Settings are what can change of a NAT network.
type Settings struct {
	Via    *Outside // nil: there is no way out
	MTU    int
	Domain string // that DHCP tells
	// NICs are all that belong to the network. Where two would get the same address, the earlier one does.
	NICs     []NIC
	Forwards []Forward
	// Guests open no connection to these, nor to the node's addresses on Via or to the router's other networks.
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

// Forward passes connections to a port of the node on to a guest.
type Forward struct {
	Protocol uint8
	Port     uint16
	VM       string     // the target, unless Address is valid
	Address  netip.Addr // in the subnet
	To       uint16     // the guest's port
}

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

// AddInside makes the gateway of a subnet from /16 to /30, which has the first address. log is called with
// the router's lock held.
func (r *Router) AddInside(port ether.Port, mac ether.MAC, prefix netip.Prefix, log func(string, ...any)) *Inside {
	s := subnetFrom(prefix)
	in := &Inside{router: r, link: link{port: port, mac: mac}, prefix: prefix, subnet: s, gateway: s.base + 1, log: log}
	in.holders, in.byMAC = make([]*guest, ^s.mask+1), map[ether.MAC]*guest{}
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

// Configure replaces the settings, and keeps their lists. Connections that they allow go on.
func (in *Inside) Configure(s Settings) {
	r, via := in.router, s.Via
	s.Via = nil // it is compared by identity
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
		at := Service{uint16(f.Protocol), f.Port}
		in.forwards[at] = last[at]
		if last[at] == nil || last[at].Forward != f {
			in.forwards[at] = &forward{Forward: f}
		}
	}
	in.setNICs(s.NICs)
	r.assignShares()
	r.sweep()
}

// Lookup returns the address of a running VM, whatever the case of its name. known is true for a stopped one too.
func (in *Inside) Lookup(vm string) (a netip.Addr, known bool) {
	in.router.mu.Lock()
	defer in.router.mu.Unlock()
	g := in.byName[strings.ToLower(vm)]
	if g != nil && g.Running && g.address() != 0 {
		a = g.address().ip()
	}
	return a, g != nil
}

// Holder returns the VM that has an address; "" if none has.
func (in *Inside) Holder(a netip.Addr) (vm string) {
	in.router.mu.Lock()
	defer in.router.mu.Unlock()
	if g := in.holder(addrFrom(a)); g != nil {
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
func (in *Inside) allows(k *conntrack.Key) bool {
	to := addrOf(k.Remote)
	if !to.isUnicast() || insideOf(in.router.insides, to) != nil || in.via.owns(to) || slices.Contains(in.via.broadcasts, to) {
		return false
	}
	if k.RemotePort == dhcpPort && k.Protocol == packet.ProtocolUDP { // the server would take it for the node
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
	if g := in.byName[f.VM]; g != nil && in.holder(g.address()) == g { // another VM may have reserved it too
		return g.address()
	}
	return 0
}

// keeps reports whether the settings allow a connection. The lock is held.
func (in *Inside) keeps(id conntrack.ID) bool {
	t := in.router.table
	c, k, alias := t.Conn(id), t.Key(id), t.Alias(id)
	g := in.holder(addrOf(k.Local))
	if g == nil || g.id != c.Mark || in.via == nil || in.via.id != alias.VLAN || !in.via.owns(addrOf(alias.Local)) {
		return false
	}
	if c.Direction == conntrack.Out {
		return in.allows(k)
	}
	f := in.forwards[Service{uint16(k.Protocol), alias.LocalPort}]
	return f != nil && f.To == k.LocalPort && (addrFrom(f.Address) == addrOf(k.Local) || in.byName[f.VM] == g)
}
