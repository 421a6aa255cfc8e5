package v1

import "iter"

// NAT is the state of a NAT network on one node.
type NAT struct {
	Subnet         string       `json:"subnet"`
	Gateway        string       `json:"gateway" doc:"also the guests' DHCP and name server"`
	Domain         string       `json:"domain" doc:"of the VMs' names"`
	Via            string       `json:"via,omitempty" doc:"the network that is the way out; absent if there is none"`
	Addresses      []string     `json:"addresses,omitempty" doc:"the node's IPv4 addresses on that network"`
	Leases         []NATLease   `json:"leases"`
	Forwards       []NATForward `json:"forwards"`
	Connections    int          `json:"connections"`
	MaxConnections int          `json:"max-connections" doc:"of all NAT networks of the node together"`
	Drops          NATDrops     `json:"drops,omitzero" doc:"packets, by reason"`
	DNS            NATDNS       `json:"dns"`
}

// States of a NATLease.
const (
	LeaseActive = "active"
	LeaseUnused = "unused"
	LeaseOff    = "off"
)

// Origins of a NATLease.
const (
	LeaseDHCP     = "dhcp"
	LeaseReserved = "reserved"
	LeaseStatic   = "static"
)

// NATLease is the address of a guest on a NAT network.
type NATLease struct {
	Address string `json:"address,omitempty" doc:"absent if none was left for the NIC"`
	VM      string `json:"vm,omitempty" doc:"absent for one of a NIC's extra-macs"`
	MAC     string `json:"mac"`
	Origin  string `json:"origin" doc:"dhcp; reserved by the VM's definition; or static, if the guest has taken it by itself"`
	State   string `json:"state" doc:"active; unused, if the guest has not used it since its start; or off, as its VM is"`
	Node    string `json:"node,omitempty" doc:"only in a list of the whole cluster"`
}

// NATForward is a port of the node that is forwarded to a guest.
type NATForward struct {
	Forward  string `json:"forward" doc:"as in ringo.yaml, such as tcp/2222=web:22"`
	Target   string `json:"target,omitempty" doc:"the guest's address now; absent if the network has no such VM on this node"`
	Accepted uint64 `json:"accepted" doc:"connections so far"`
	Node     string `json:"node,omitempty" doc:"in a list of the whole cluster: the node that has the target, and takes the connections"`
}

// NATDNS counts the DNS queries of a NAT network's guests.
type NATDNS struct {
	Servers []string `json:"servers,omitempty" doc:"the node's, to which queries are forwarded"`
	Queries uint64   `json:"queries"`
	Failed  uint64   `json:"failed" doc:"no server has answered"`
	Dropped uint64   `json:"dropped" doc:"their VM had too many open"`
}

// NATDrops counts the packets that NAT has dropped, by reason.
type NATDrops struct {
	Spoofed      uint64 `json:"spoofed,omitempty" doc:"the source is another guest's address, or not in the subnet"`
	Forbidden    uint64 `json:"forbidden,omitempty" doc:"for the node, the cluster, its storage or another NAT network"`
	NoRoute      uint64 `json:"no-route,omitempty"`
	Unresolved   uint64 `json:"unresolved,omitempty" doc:"the next hop or the target of a forward does not answer ARP, or is off"`
	NoConnection uint64 `json:"no-connection,omitempty" doc:"it belongs to no connection, and opens none"`
	TableFull    uint64 `json:"table-full,omitempty" doc:"its VM has too many connections"`
	TooLarge     uint64 `json:"too-large,omitempty" doc:"above the next MTU, and not to be fragmented"`
	TTL          uint64 `json:"ttl-expired,omitempty"`
	Rate         uint64 `json:"over-rate,omitempty" doc:"one of too many queries and pings for the gateway"`
	Invalid      uint64 `json:"invalid,omitempty" doc:"malformed, with IP options, or neither TCP, UDP nor ICMP"`
}

// All yields the JSON name and the count of each reason that has occurred.
func (d NATDrops) All() iter.Seq2[string, uint64] { return countsOf(d) }
