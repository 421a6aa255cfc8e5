package v1

import "ringo/api/errcode"

// Ping is the body of POST /v1/networks/NAME/ping.
type Ping struct {
	Host  string `json:"host" minLength:"1" maxLength:"253" doc:"an IP address, or a name for the network's DNS servers"`
	Size  int    `json:"size,omitempty" minimum:"0" maximum:"65535" doc:"of the whole IP packet, up to the network's MTU; it is never fragmented. Default: 64"`
	Count int    `json:"count,omitempty" minimum:"0" maximum:"20" doc:"echo requests, or connections. Default: 3"`
	Port  int    `json:"port,omitempty" minimum:"0" maximum:"65535" doc:"connect to this TCP port in the place of echo requests; no data is sent"`
}

// The outcomes of a Ping.
const (
	PingOK          = "ok"
	PingNoRoute     = "no-route"
	PingNoLink      = "no-link"
	PingNoNeighbour = "no-neighbour" // no answer to ARP or neighbour discovery
	PingDuplicate   = "duplicate"    // several machines have the address
	PingUnreachable = "unreachable"  // a router reports that the host is unreachable
	PingTooLarge    = "too-large"    // only smaller packets pass
	PingRefused     = "refused"
	PingTimeout     = "timeout"
)

// PingResult is the answer to a Ping.
type PingResult struct {
	Outcome   string   `json:"outcome" doc:"ok, no-route, no-link, no-neighbour (no answer to ARP or neighbour discovery), duplicate, unreachable, too-large, refused or timeout"`
	Text      string   `json:"text" doc:"what was found"`
	Fix       string   `json:"fix,omitempty" doc:"what to look at"`
	Address   string   `json:"address" doc:"of the host"`
	Source    string   `json:"source,omitempty" doc:"the node's address"`
	Gateway   string   `json:"gateway,omitempty" doc:"absent if the host is on the link"`
	MACs      []string `json:"macs,omitempty" doc:"who has answered for the gateway, or else for the host"`
	Sent      int      `json:"sent"`
	Received  int      `json:"received"`
	RoundTrip float64  `json:"round-trip,omitempty" doc:"the average, in milliseconds"`
	Largest   int      `json:"largest,omitempty" doc:"with too-large: the largest IP packet that passes"`
}

// The states of a Finding, from worst to best.
const (
	CheckFailed  = "failed"
	CheckSkipped = "not-checked"
	CheckWarning = "warning"
	CheckPassed  = "ok"
)

// CheckAdvice is the state of each Finding in ClusterCheck.Hardening.
const CheckAdvice = "advice"

// ClusterCheck is the answer to POST /v1/cluster/check.
type ClusterCheck struct {
	OK       bool      `json:"ok" doc:"all was checked, and nothing has failed; there may be warnings"`
	Nodes    []string  `json:"nodes" doc:"the members without witnesses, or the one node"`
	Findings []Finding `json:"findings" doc:"the worst first"`
	// Hardening does not count for OK.
	Hardening []Finding `json:"hardening,omitempty" doc:"the defences that a careful site would still turn on; each has the state advice"`
}

// Finding is the result of one test of a ClusterCheck.
type Finding struct {
	State  string         `json:"state" doc:"failed, not-checked, warning or ok; or advice"`
	Check  string         `json:"check" doc:"nodes, networks, addresses, uplinks, paths, vlans, gateways, storage, witness, clocks, versions, processors or hardening"`
	Node   string         `json:"node,omitempty" doc:"absent if it concerns several"`
	Text   string         `json:"text"`
	Fix    string         `json:"fix,omitempty"`
	Remedy errcode.Remedy `json:"remedy,omitzero" required:"false" doc:"the fix by name, if it names a command"`
}

// CheckFacts is the information that one node contributes to a ClusterCheck.
type CheckFacts struct {
	Networks []Network           `json:"networks"`
	Gateways map[string][]string `json:"gateways,omitempty" doc:"the routers, by network"`
	NICs     []NIC               `json:"nics"`
	Portals  []CheckPortal       `json:"portals,omitempty"`
	// Witnesses has an entry for each witness.
	Witnesses map[string]string `json:"witnesses,omitempty" doc:"by name, why a witness does not answer this node; empty if it does"`
}

// CheckPortal is a portal of a SAN.
type CheckPortal struct {
	SAN     string `json:"san"`
	Address string `json:"address" doc:"HOST:PORT"`
	Network string `json:"network,omitempty" doc:"by which the node connects; absent if none has the role storage"`
}

// Probes are the pings that a ClusterCheck asks of a node.
type Probes struct {
	Pings []NetworkPing `json:"pings" maxItems:"512"`
}

// NetworkPing is a Ping on a network.
type NetworkPing struct {
	Network string `json:"network" maxLength:"63"`
	Ping
}

// Beacons asks a node to exchange broadcast frames with other nodes for three
// seconds, in the guests' VLANs.
type Beacons struct {
	Secret   string   `json:"secret" maxLength:"64" doc:"the same for all nodes"`
	Peers    []string `json:"peers" maxItems:"256"`
	Networks []string `json:"networks" maxItems:"256"`
}

// BeaconsHeard names the peers whose frames have arrived on a network.
type BeaconsHeard struct {
	Network string   `json:"network"`
	Small   []string `json:"small,omitempty"`
	Full    []string `json:"full,omitempty" doc:"frames of their network's MTU"`
}
