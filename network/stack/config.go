package stack

import (
	"errors"
	"fmt"
	"net/netip"

	"ringo/memory/budget"
	"ringo/network/dhcp"
	"ringo/network/ether"
)

// ErrConfig: no stack can be made of this.
var ErrConfig = errors.New("bad configuration of a network address")

// Route is a static route.
type Route = dhcp.Route

// Config says what a stack is. Any mix of static addresses, DHCP and SLAAC will do,
// and none at all too.
type Config struct {
	Link ether.Link
	MAC  ether.MAC
	// Addresses are the static ones, each with the length of its network's prefix.
	Addresses []netip.Prefix
	// Gateways are the routers to everywhere else, one for IPv4 and one for IPv6.
	Gateways []netip.Addr
	// Routes lead to other networks by other routers.
	Routes []Route
	// DNS servers, before those that DHCP and routers tell.
	DNS []netip.Addr
	// DHCP asks for an IPv4 address, and Name is what the node calls itself there.
	DHCP bool
	Name string
	// Lease is the one that the node had before its live restart; nil if there is none.
	Lease *dhcp.SavedLease
	// SLAAC takes IPv6 addresses from what routers advertise.
	SLAAC bool
	// Announce sends a gratuitous ARP for each static address, which may have had another MAC.
	Announce bool
	// Leased is called when a DHCP lease has come, changed or ended. It must not wait, and may be nil.
	Leased func()
	// Account is charged for the buffers of connections; it may be nil.
	Account *budget.Account
	// Log gets a line for what an administrator wants to know; nil is nobody.
	Log func(format string, args ...any)
	// Warn gets a line for a fault in the network that an administrator should repair; it may be nil.
	Warn func(format string, args ...any)
}

func (c *Config) check() error {
	if c.Link == nil || c.MAC == (ether.MAC{}) || c.MAC.IsGroup() {
		return fmt.Errorf("%w: it needs a link and the address of one NIC, and has %v", ErrConfig, c.MAC)
	}
	for _, a := range c.Addresses {
		if !a.IsValid() || a.Addr().Is4In6() || a.Addr().IsUnspecified() || a.Addr().IsMulticast() {
			return fmt.Errorf("%w: %v is not the address of one machine; give one such as 192.0.2.5/24", ErrConfig, a)
		}
	}
	seen := map[bool]netip.Addr{}
	for _, g := range c.Gateways {
		if other, ok := seen[g.Is4()]; ok {
			return fmt.Errorf("%w: gateways %v and %v; give one for IPv4 and one for IPv6", ErrConfig, other, g)
		}
		seen[g.Is4()] = g
	}
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
	return nil
}

// ipv6 reports whether the stack speaks IPv6 at all.
func (c *Config) ipv6() bool {
	for _, a := range c.Addresses {
		if a.Addr().Is6() {
			return true
		}
	}
	return c.SLAAC
}
