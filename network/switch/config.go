package vswitch

import (
	"fmt"
	"net/netip"
	"time"

	"ringo/network/ether"
	"ringo/network/packet"
)

// Config is what a switch is made of. The zero value makes a plain one.
type Config struct {
	MTU int // of the network; 0 is 1500
	// Age is how long an address is known that nobody has sent from; 0 is 5 minutes.
	Age time.Duration
	// Now tells the time since any moment; nil is the machine's clock.
	Now func() time.Duration
	// UplinkVLAN is the VLAN of frames that are outside without a tag.
	UplinkVLAN uint16
	// Aggregate: uplinks are Blocked until SetUses says otherwise. Without it they are Backup.
	Aggregate bool
	// Static says that the uplinks are Distributing from the start, as in a port channel without LACP.
	Static bool
	// Hash spreads flows over the uplinks that are Distributing.
	Hash ether.Layers
}

// PortConfig says what a port may do. The zero value may do everything.
type PortConfig struct {
	Name string
	// Group tells apart the networks that share a switch. It means nothing to the switch.
	Group string
	// MTU is the port's own MTU, at most the switch's. 0 means the switch's MTU.
	MTU int
	// Filter decides on each frame from and for the port; it may be nil.
	Filter Filter
	// MAC is the port's own address, which no other port can take. Without it the port
	// learns, and gets what is for nobody known.
	MAC ether.MAC
	// ExtraMACs are the other addresses that a port with MAC may send from; AnyMAC allows all.
	// They are learned, so several ports can share one, which is where it was sent from last.
	ExtraMACs []ether.MAC
	AnyMAC    bool
	// Promiscuous ports also get the unicast frames of others in their VLANs.
	Promiscuous bool
	// NetworkControl lets frames leave by the uplinks with the priority of heartbeats. Priority implies it.
	NetworkControl bool
	// Private: no promiscuous port gets copies of this port's unicast frames.
	Private bool
	// Disconnected: the link is down, but the port keeps its MAC.
	Disconnected bool
	// Addresses are the only IP addresses that it uses; none is any. It then carries
	// ARP, IPv4 and IPv6 only, and is neither a router nor a DHCP server.
	Addresses []netip.Prefix
	// VLAN is the VLAN of untagged frames. 0 is the network without VLANs.
	VLAN uint16
	// Tagged are the VLANs whose frames have tags on this port.
	Tagged []uint16
	// Isolated ports reach only those that are not, and the uplinks.
	Isolated bool
	// Priority is for the node's own port. Its frames get ether.Frame.Priority, except for frames that need
	// segmentation, which are bulk data. Frames with the DSCP CS6 always get it, and also the 802.1p priority 6.
	Priority bool
	// Send and Receive limit what the port's owner sends and gets.
	Send, Receive Rate
	// Learned bounds the addresses that the switch keeps for the port; 0 is 64. At that bound a
	// port with MAC cannot send from further ones.
	Learned int
	// Down: the port is made down, for a VM that is not active yet.
	Down bool
	// Failed gets the panic of a tap, or of whoever receives frames on this port. The sender, who
	// is another VM, goes on; the port is disconnected, and an ether.Restarter is told so.
	// Without it the panic goes to the sender.
	Failed func(reason any, stack []byte)
	// Closed is called once, at the end of Close; it may be nil.
	Closed func()
}

// Filter is the firewall of a port. Several goroutines may call it.
type Filter interface {
	// Passes decides whether a frame may pass. inbound says that it goes to the port. vlan is 0 for the port's untagged
	// VLAN.
	Passes(p *packet.Packet, inbound bool, vlan uint16) bool
}

const (
	defaultMTU  = 1500
	minMTU      = 576 // what every IPv4 host takes
	maxMTU      = 65535
	defaultAge  = 5 * time.Minute
	portLearns  = 64
	uplinkLearn = 8192
	maxVLAN     = 4094
)

func (c Config) complete() (Config, error) {
	if c.MTU == 0 {
		c.MTU = defaultMTU
	}
	if c.Age == 0 {
		c.Age = defaultAge
	}
	if c.Now == nil {
		start := time.Now()
		c.Now = func() time.Duration { return time.Since(start) }
	}
	switch {
	case c.MTU < minMTU || c.MTU > maxMTU:
		return c, fmt.Errorf("MTU %d: give one from %d to %d", c.MTU, minMTU, maxMTU)
	case c.Age < 0:
		return c, fmt.Errorf("age %v of addresses: give one above 0", c.Age)
	case c.UplinkVLAN > maxVLAN:
		return c, fmt.Errorf("VLAN %d of the uplinks: give one from 0 to %d", c.UplinkVLAN, maxVLAN)
	}
	return c, nil
}

func (c PortConfig) check() error {
	wrong := func(format string, a ...any) error {
		return fmt.Errorf("port %q: %w", c.Name, fmt.Errorf(format, a...))
	}
	if c.MAC.IsGroup() {
		return wrong("MAC %v is a group's address; give one whose first byte is even", c.MAC)
	}
	for _, m := range c.ExtraMACs {
		if m.IsGroup() || m == (ether.MAC{}) {
			return wrong("extra MAC %v is no unicast address", m)
		}
	}
	if len(c.Addresses) > 0 && c.MAC == (ether.MAC{}) {
		return wrong("IP addresses without a MAC; give the MAC too")
	}
	for _, a := range c.Addresses {
		if !a.IsValid() || a.Addr().Is4In6() {
			return wrong("IP address %v; give one such as 192.0.2.1/32 or 2001:db8::/64", a)
		}
	}
	if c.VLAN > maxVLAN {
		return wrong("VLAN %d; give one from 0 to %d", c.VLAN, maxVLAN)
	}
	for _, v := range c.Tagged {
		if v == 0 || v > maxVLAN || v == c.VLAN {
			return wrong("VLAN %d with tags; give one from 1 to %d that is not the port's own", v, maxVLAN)
		}
	}
	if c.MTU != 0 && (c.MTU < minMTU || c.MTU > maxMTU) {
		return wrong("MTU %d; give one from %d to %d", c.MTU, minMTU, maxMTU)
	}
	if c.Learned < 0 {
		return wrong("%d learned addresses; give 0 or more", c.Learned)
	}
	return nil
}
