package link

import (
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"sync"
)

// Book knows where members are: the addresses that the cluster has for each, and the one
// from which it has connected, if it has got another one since. Any goroutine may use it.
type Book struct {
	port string

	mu    sync.Mutex
	known map[string][]string
	heard map[string]string
	// former are the addresses of those who were members. One that leaves votes for a little
	// longer, and waits to be told that it is gone.
	former map[string][]string
}

// NewBook begins with what was known before. The port is that of addresses without one.
func NewBook(port string, known map[string][]string) *Book {
	return &Book{port: port, known: known, heard: map[string]string{}, former: map[string][]string{}}
}

// Dialable is an address with its port.
func (b *Book) Dialable(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(address, b.port)
}

// Resolve is where packets to an address go. A name has no such place.
func (b *Book) Resolve(address string) (net.Addr, error) {
	to, err := netip.ParseAddrPort(b.Dialable(address))
	if err != nil {
		return nil, err
	}
	return net.UDPAddrFromAddrPort(to), nil
}

// Ways is for Config.
func (b *Book) Ways(member string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	all, ok := b.known[member]
	if !ok {
		all = b.former[member]
	}
	from, ok := b.heard[member]
	if !ok || slices.ContainsFunc(all, func(a string) bool {
		host, _, _ := net.SplitHostPort(b.Dialable(a))
		return host == from
	}) {
		return all
	}
	return append(slices.Clip(all), from)
}

// Others gives the ways to all members but one.
func (b *Book) Others(self string) map[string][]string {
	b.mu.Lock()
	names := slices.Collect(maps.Keys(b.known))
	b.mu.Unlock()
	all := map[string][]string{}
	for _, name := range names {
		if name != self {
			all[name] = b.Ways(name)
		}
	}
	return all
}

// Heard is for Config.
func (b *Book) Heard(member string, from net.Addr) {
	host, _, err := net.SplitHostPort(from.String())
	if err != nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.heard[member] = host
}

// Learn takes over what the cluster knows, and tells whether that is new.
func (b *Book) Learn(known map[string][]string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if reflect.DeepEqual(b.known, known) {
		return false
	}
	maps.Copy(b.former, b.known)
	b.known = known
	return true
}
