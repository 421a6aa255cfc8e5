package link

import (
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"sync"

	"ringo/internal/locked"
)

// AddressBook holds the addresses of the members: those in the cluster state, and the source
// address of each member's last connection, in case it has changed. Any goroutine may use it.
type AddressBook struct {
	port string

	mu    sync.Mutex // protects the maps
	known map[string][]string
	seen  map[string]string
	// told holds the addresses at which another member or an administrator has found a member.
	told map[string][]string
	// former holds the addresses of removed members. A member that leaves votes for a little
	// longer, and waits to be told that it is gone.
	former map[string][]string
}

// NewAddressBook starts from saved addresses. port is the default for addresses without one.
func NewAddressBook(port string, known map[string][]string) *AddressBook {
	return &AddressBook{port: port, known: known, seen: map[string]string{}, told: map[string][]string{}, former: map[string][]string{}}
}

// Dialable is an address with its port.
func (b *AddressBook) Dialable(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(address, b.port)
}

// Resolve converts an address for UDP. It fails for a host name.
func (b *AddressBook) Resolve(address string) (net.Addr, error) {
	to, err := netip.ParseAddrPort(b.Dialable(address))
	if err != nil {
		return nil, err
	}
	return net.UDPAddrFromAddrPort(to), nil
}

// Addresses implements Config.Addresses.
func (b *AddressBook) Addresses(member string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	all, ok := b.known[member]
	if !ok {
		all = b.former[member]
	}
	if from, ok := b.seen[member]; ok && !b.lists(all, from) {
		all = append(slices.Clip(all), from)
	}
	for _, address := range b.told[member] {
		if !b.lists(all, address) {
			all = append(slices.Clip(all), address)
		}
	}
	return all
}

// lists reports whether some addresses include a host.
func (b *AddressBook) lists(addresses []string, host string) bool {
	return slices.ContainsFunc(addresses, func(a string) bool {
		listed, _, _ := net.SplitHostPort(b.Dialable(a))
		return listed == host
	})
}

// Moved returns the source addresses of the members that have connected from other addresses than the state has.
func (b *AddressBook) Moved() map[string]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	moved := map[string]string{}
	for member, from := range b.seen {
		if known, ok := b.known[member]; ok && !b.lists(known, from) {
			moved[member] = from
		}
	}
	return moved
}

// maxTold is how many addresses of a member the book takes on somebody's word.
const maxTold = 4

// Tell adds an IP address of a member, until the state has new ones for it. It reports whether the address is new. A
// wrong address does no harm, since each connection is authenticated.
func (b *AddressBook) Tell(member, host string) bool {
	if _, err := netip.ParseAddr(host); err != nil || b.lists(b.Addresses(member), host) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, ok := b.known[member]; !ok {
		return false
	}
	told := append(b.told[member], host)
	b.told[member] = told[max(len(told)-maxTold, 0):]
	return true
}

// Others returns the addresses of all members but self.
func (b *AddressBook) Others(self string) map[string][]string {
	names := locked.Get(&b.mu, func() []string { return slices.Collect(maps.Keys(b.known)) })
	all := map[string][]string{}
	for _, name := range names {
		if name != self {
			all[name] = b.Addresses(name)
		}
	}
	return all
}

// SawAddress implements Config.SawAddress.
func (b *AddressBook) SawAddress(member string, from net.Addr) {
	host, _, err := net.SplitHostPort(from.String())
	if err != nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.seen[member] = host
}

// Update takes the addresses from the cluster state, and reports whether they have changed.
func (b *AddressBook) Update(known map[string][]string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if reflect.DeepEqual(b.known, known) {
		return false
	}
	maps.DeleteFunc(b.told, func(member string, _ []string) bool { return !slices.Equal(b.known[member], known[member]) })
	maps.Copy(b.former, b.known)
	b.known = known
	return true
}
