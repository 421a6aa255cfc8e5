package v1

// NIC is a network card of the machine.
type NIC struct {
	Name    string `json:"name" doc:"eth0, eth1, ..."`
	MAC     string `json:"mac"`
	Up      bool   `json:"up" doc:"it has a link"`
	Driver  string `json:"driver"`
	Network string `json:"network,omitempty" doc:"the network that it is an uplink of"`
	// Neighbours is empty for a card that no network uses.
	Neighbours []Neighbour `json:"neighbours,omitempty" doc:"its LLDP neighbours"`
}

// Neighbour is a switch or machine at the other end of a cable.
type Neighbour struct {
	Name      string   `json:"name,omitempty"`
	Chassis   string   `json:"chassis" doc:"its chassis ID, usually a MAC address"`
	Port      string   `json:"port" doc:"which of its ports the cable is in"`
	PortText  string   `json:"port-text,omitempty" doc:"the description of its port"`
	About     string   `json:"about,omitempty" doc:"its system description"`
	Addresses []string `json:"addresses,omitempty" doc:"where it is managed"`
	VLAN      int      `json:"vlan,omitempty" doc:"VLAN of frames without a tag at that port"`
}

// Network is a switch that joins VMs with each other and with the outside.
type Network struct {
	Name    string   `json:"name"`
	MTU     int      `json:"mtu"`
	Uplinks []string `json:"uplinks" doc:"NICs of the machine, the preferred one first"`
	Outside Traffic  `json:"outside" doc:"traffic of the uplinks"`
	Ports   []Port   `json:"ports"`
	// Addresses are those that the node has now, however it got them.
	Addresses []string `json:"addresses,omitempty" doc:"the node's own, with their network's length"`
}

// Port is where something is plugged into a network.
type Port struct {
	Name    string  `json:"name" doc:"of a VM's NIC: VM/NUMBER"`
	Up      bool    `json:"up"`
	Traffic Traffic `json:"traffic"`
}

// Traffic counts frames, as the owner of the port sees them.
type Traffic struct {
	Sent          uint64 `json:"sent"`
	Received      uint64 `json:"received"`
	Dropped       uint64 `json:"dropped"`
	BytesSent     uint64 `json:"bytes-sent"`
	BytesReceived uint64 `json:"bytes-received"`
}
