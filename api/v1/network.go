package v1

// NIC is a network adapter of the host.
type NIC struct {
	Name    string `json:"name" doc:"eth0, eth1, ..."`
	MAC     string `json:"mac"`
	Up      bool   `json:"up" doc:"the link is up"`
	Speed   int    `json:"speed,omitempty" doc:"of the link in Mbit/s; absent if it is down, or the driver does not know it"`
	Driver  string `json:"driver"`
	Network string `json:"network,omitempty" doc:"the network that it is an uplink of"`
	// Neighbours is empty for a card that no network uses.
	Neighbours []Neighbour `json:"neighbours,omitempty" doc:"its LLDP neighbours"`
	Queues     []NICQueue  `json:"queues,omitempty" doc:"counters of each queue pair"`
}

// NICQueue counts the frames of a pair of queues. A frame that the NIC
// segments, or has coalesced, counts once.
type NICQueue struct {
	Sent     uint64 `json:"sent"`
	Received uint64 `json:"received"`
}

// Neighbour is a switch or machine at the other end of a cable.
type Neighbour struct {
	Name      string   `json:"name,omitempty"`
	Chassis   string   `json:"chassis" doc:"its chassis ID, usually a MAC address"`
	Port      string   `json:"port" doc:"the neighbor's port"`
	PortText  string   `json:"port-text,omitempty" doc:"the description of its port"`
	About     string   `json:"about,omitempty" doc:"its system description"`
	Addresses []string `json:"addresses,omitempty" doc:"the neighbor's management addresses"`
	VLAN      int      `json:"vlan,omitempty" doc:"the port's native VLAN"`
}

// Network is a switch that joins VMs with each other and with the outside.
type Network struct {
	Name    string   `json:"name"`
	MTU     int      `json:"mtu"`
	Uplinks []string `json:"uplinks" doc:"the host's NICs, the preferred one first"`
	Outside Traffic  `json:"outside" doc:"traffic of the uplinks"`
	Ports   []Port   `json:"ports"`
	// Addresses lists the node's current addresses, both static and dynamic.
	Addresses []string `json:"addresses,omitempty" doc:"the node's addresses, with prefix length"`
	Bond      *Bond    `json:"bond,omitempty" doc:"absent without uplinks of its own"`
	NAT       *NAT     `json:"nat,omitempty"`

	FormerNames []string `json:"former-names,omitempty" doc:"its names before renames, by which snapshots and backups still find it"`

	On        string   `json:"on,omitempty" doc:"the network whose uplinks it shares, and which counts their traffic"`
	VLAN      int      `json:"vlan,omitempty" doc:"of the node's own traffic"`
	GuestVLAN int      `json:"guest-vlan,omitempty" doc:"of the NICs that name none"`
	Roles     []string `json:"roles,omitempty"`
	Gateways  []string `json:"gateways,omitempty" doc:"static ones, and those from DHCP"`
	DNS       []string `json:"dns,omitempty" doc:"the name servers in use"`
	Routes    []string `json:"routes,omitempty" doc:"static routes, as SUBNET via ROUTER"`
	// AllowedSources is empty if anybody may connect.
	AllowedSources []string `json:"allowed-sources,omitempty" doc:"who may connect to the page and the API, besides the cluster's nodes"`

	Node    string `json:"node,omitempty" doc:"in a list of the whole cluster: the node whose uplinks, addresses and counters these are"`
	Cluster bool   `json:"cluster,omitempty" doc:"in such a list: the cluster defines it, so its ports, its leases and the targets of its forwards cover all members"`

	Nodes []NetworkOnNode `json:"nodes,omitempty" doc:"in such a list: its state on each node, which is one unless the cluster defines it"`
}

// NetworkOnNode is the state of a network on one node.
type NetworkOnNode struct {
	Node      string   `json:"node"`
	MTU       int      `json:"mtu"`
	Addresses []string `json:"addresses,omitempty" doc:"the node's addresses, with prefix length"`
	Uplinks   []string `json:"uplinks,omitempty"`
	Down      []string `json:"down,omitempty" doc:"the uplinks that are neither active nor on standby"`
	Ports     int      `json:"ports" doc:"number of ports"`
}

// VLANNetworks returns the names of the networks that are a VLAN on another
// network. A NIC on such a network cannot have a VLAN of its own.
func VLANNetworks(all []Network) (names []string) {
	for i := range all {
		if all[i].On != "" {
			names = append(names, all[i].Name)
		}
	}
	return names
}

// Bond is the state of a network's uplinks.
type Bond struct {
	Mode     string       `json:"mode" doc:"active-backup, lacp or static"`
	LACPRate string       `json:"lacp-rate,omitempty" doc:"slow or fast"`
	Hash     string       `json:"hash,omitempty" doc:"layer2, layer2+3 or layer3+4"`
	Fallback bool         `json:"fallback,omitempty" doc:"no LACP partner answers, and the bond works as active-backup"`
	Members  []BondMember `json:"members"`
}

// BondMember is an uplink of a network.
type BondMember struct {
	NIC     string       `json:"nic"`
	State   string       `json:"state" doc:"active, standby or down; with LACP also negotiating, no-partner or looped"`
	Partner *LACPPartner `json:"partner,omitempty" doc:"the sender of the LACPDUs that arrive"`
	Traffic Traffic      `json:"traffic" doc:"traffic counters; sent means leaving the node"`
}

// LACPPartner is the port at the other end of an uplink.
type LACPPartner struct {
	System string   `json:"system" doc:"a MAC address"`
	Key    int      `json:"key" doc:"LACP key, the same for all ports of a port channel"`
	Port   int      `json:"port"`
	Flags  []string `json:"flags,omitempty" doc:"active, fast, aggregatable, in-sync, collecting, distributing, defaulted, expired"`
}

// Port is a port of a virtual switch.
type Port struct {
	Name    string  `json:"name" doc:"for a VM's NIC: VM/NUMBER"`
	Up      bool    `json:"up"`
	Traffic Traffic `json:"traffic"`
	Node    string  `json:"node,omitempty" doc:"only in a list of the whole cluster"`
}

// Traffic counts frames, as the owner of the port sees them.
type Traffic struct {
	Sent          uint64 `json:"sent"`
	Received      uint64 `json:"received"`
	Dropped       uint64 `json:"dropped"`
	BytesSent     uint64 `json:"bytes-sent"`
	BytesReceived uint64 `json:"bytes-received"`
	Drops         Drops  `json:"drops,omitzero" doc:"dropped, by reason"`
}
