package link

import (
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"sync"
)

// AddressBook holds the addresses of the members: those in the cluster state, and the source
// address of each member's last connection, in case it has changed. Any goroutine may use it.
type AddressBook struct {
	port string

	mu    sync.Mutex // protects the maps
	known map[string][]string
	seen  map[string]string
	// former holds the addresses of removed members. A member that leaves votes for a little
	// longer, and waits to be told that it is gone.
	former map[string][]string
}

// NewAddressBook starts from saved addresses. port is the default for addresses without one.
func NewAddressBook(port string, known map[string][]string) *AddressBook {
	return &AddressBook{port: port, known: known, seen: map[string]string{}, former: map[string][]string{}}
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
	from, ok := b.seen[member]
	if !ok || slices.ContainsFunc(all, func(a string) bool {
		host, _, _ := net.SplitHostPort(b.Dialable(a))
		return host == from
	}) {
		return all
	}
	return append(slices.Clip(all), from)
}

// Others returns the addresses of all members but self.
func (b *AddressBook) Others(self string) map[string][]string {
	b.mu.Lock()
	names := slices.Collect(maps.Keys(b.known))
	b.mu.Unlock()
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
	maps.Copy(b.former, b.known)
	b.known = known
	return true
}
