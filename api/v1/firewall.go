package v1

// Firewall is the answer of GET /v1/firewall.
type Firewall struct {
	Groups      []FirewallGroupStatus `json:"groups" doc:"in the order in which those of one priority apply by tags"`
	AddressSets []AddressSetStatus    `json:"address-sets"`
	Missing     []string              `json:"missing,omitempty" doc:"the nodes that do not answer, whose hits and VMs are left out"`
	Services    []NamedService        `json:"services,omitempty" doc:"the names that a rule can use in place of ports"`
}

// NamedService is a name for well-known ports.
type NamedService struct {
	Name  string   `json:"name"`
	Ports []string `json:"ports" doc:"such as tcp/443"`
}

// FirewallGroup is a named list of rules. It applies to each NIC that names it,
// and to all NICs of a VM that has one of its tags.
type FirewallGroup struct {
	Name string         `json:"name" maxLength:"63"`
	Tags []string       `json:"tags,omitempty"`
	In   []FirewallRule `json:"in,omitempty" doc:"for connections to the guest; without rules all are allowed"`
	Out  []FirewallRule `json:"out,omitempty" doc:"for connections from the guest; without rules all are allowed"`
	Log  bool           `json:"log,omitempty" doc:"the node logs some of the dropped packets"`

	Priority int `json:"priority,omitempty" minimum:"0" maximum:"1000" doc:"of a NIC's groups, those with a higher priority come first"`
}

// FirewallRule allows or denies services: either Allow or Deny is set. Each
// entry of From and To is an address, a subnet, an address set, or tag:NAME.
type FirewallRule struct {
	Allow   []string `json:"allow,omitempty" doc:"services such as https, tcp/443, udp/5000-5010, ping or any"`
	Deny    []string `json:"deny,omitempty" doc:"in the place of allow"`
	From    []string `json:"from,omitempty" doc:"the peers of a rule of in. Default: any"`
	To      []string `json:"to,omitempty" doc:"the peers of a rule of out. Default: any"`
	Comment string   `json:"comment,omitempty"`
}

// FirewallGroupStatus is a group with its hit counts and the VMs to which it
// applies.
type FirewallGroupStatus struct {
	FirewallGroup
	Version  string        `json:"version" doc:"for If-Match"`
	InHits   []uint64      `json:"in-hits,omitempty" doc:"for each rule the allowed connections or denied packets, summed over the nodes, since its direction was changed"`
	OutHits  []uint64      `json:"out-hits,omitempty"`
	VMs      []string      `json:"vms,omitempty" doc:"those to which it applies"`
	Warnings []string      `json:"warnings,omitempty" doc:"what keeps it from having the intended effect"`
	Advised  []AdvisedText `json:"advised,omitempty" doc:"the warnings that end with advice for ringoctl"`
}

// AddressSet is a named list of addresses and subnets, to which rules can
// refer.
type AddressSet struct {
	Name      string   `json:"name" maxLength:"63"`
	Addresses []string `json:"addresses"`
}

// AddressSetStatus is an address set with the groups that refer to it.
type AddressSetStatus struct {
	AddressSet
	Version string   `json:"version" doc:"for If-Match"`
	Groups  []string `json:"groups,omitempty" doc:"those whose rules name it"`
}

// NICFirewall is the state of a NIC's firewall. Its counters are 0 while the VM is off.
type NICFirewall struct {
	Groups       []string `json:"groups" doc:"in the order of their rules"`
	Connections  int      `json:"connections" doc:"how many it tracks now"`
	Limit        int      `json:"limit" doc:"how many it can track"`
	Denied       uint64   `json:"denied" doc:"packets that a rule denies, or none allows"`
	NoConnection uint64   `json:"no-connection" doc:"dropped answers and ICMP errors that belong to no connection"`
	Invalid      uint64   `json:"invalid" doc:"dropped packets with broken or hidden headers"`
	TableFull    uint64   `json:"table-full" doc:"allowed packets that were dropped because limit was reached"`
}

// Directions of a connection, as the guest sees them.
const (
	FirewallIn  = "in"
	FirewallOut = "out"
)

// FirewallProbe describes the first packet of a connection.
type FirewallProbe struct {
	NIC       int    `query:"nic" minimum:"0" doc:"its number in the VM's definition"`
	Direction string `query:"direction" enum:"in,out" required:"true"`
	Service   string `query:"service" maxLength:"40" required:"true" doc:"such as tcp/22, udp/53, ping or gre"`
	Peer      string `query:"peer" maxLength:"64" required:"true" doc:"the IP address of the other end"`
}

// FirewallVerdict says what a NIC's firewall does with a FirewallProbe.
type FirewallVerdict struct {
	Allowed bool   `json:"allowed"`
	Group   string `json:"group,omitempty" doc:"that of the rule which decides; absent if none matches"`
	Rule    int    `json:"rule,omitempty" doc:"its number in its direction, from 1"`
	Reason  string `json:"reason"`
}
