package v1

// Cluster is a cluster as one of its nodes sees it.
type Cluster struct {
	Name    string      `json:"name"`
	Self    string      `json:"self" doc:"the node that answers"`
	Members []Member    `json:"members" doc:"by name"`
	VMs     []ClusterVM `json:"vms" doc:"HA VMs and the local VMs of all nodes, by name"`
	Links   []Link      `json:"links" doc:"as all nodes that answer find them; by node, peer and address"`
	Moves   []Moving    `json:"moves" doc:"VMs on their way from node to node; by node and name"`
	// Processor is the cluster's baseline.
	Processor *Processor `json:"processor,omitempty" doc:"the CPU baseline of HA VMs from their next start on; absent if a node does not report its CPU features, and then each VM sees its node's processor"`

	PreferredSite string `json:"preferred-site,omitempty" doc:"the site that has the leader, and goes on when the link between the sites is cut"`

	Failover  int    `json:"failover,omitempty" doc:"for the loss of how many nodes it keeps room; nothing: 0"`
	Shortfall string `json:"shortfall,omitempty" doc:"why it lacks that room now, and what would help"`

	CanUpdate bool           `json:"can-update,omitempty" doc:"the node that answers has POST /v1/cluster/update"`
	Update    *RollingUpdate `json:"update,omitempty" doc:"the rolling update that a member coordinates now"`
}

// RollingUpdate is a running POST /v1/cluster/update.
type RollingUpdate struct {
	Node string `json:"node" doc:"the coordinator, which is updated last"`
	Task string `json:"task" doc:"on the coordinator; cancel it to stop the update"`
	Step string `json:"step,omitempty" doc:"the node that is being updated, and what it does"`
}

// Processor is one that guests can see wherever they run.
type Processor struct {
	Vendor      string   `json:"vendor" doc:"as CPUID tells it: GenuineIntel or AuthenticAMD"`
	AddressBits int      `json:"address-bits" doc:"of physical addresses"`
	Features    []string `json:"features" maxItems:"1024" doc:"by their names in Linux's /proc/cpuinfo"`
}

// Member is a node of a cluster.
type Member struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses" doc:"of its API"`
	Site      string   `json:"site,omitempty" doc:"where it stands"`
	Leads     bool     `json:"leads" doc:"it is the Raft leader, and places VMs"`
	Votes     bool     `json:"votes" doc:"it is a voter; the cluster has quorum while a majority of the voters is up"`
	Away      bool     `json:"away" doc:"it gets no VMs, for maintenance"`
	Witness   bool     `json:"witness" doc:"it only votes"`
	Problem   string   `json:"problem,omitempty" doc:"why it does not answer"`
	Software  string   `json:"software,omitempty" doc:"version of Ringo"`
	CPUs      int      `json:"cpus" doc:"the CPUs that run VMs"`
	Memory    Memory   `json:"memory"`
	Load      Load     `json:"load"`
	Health    Health   `json:"health"`
	// Processor is the node's offer.
	Processor *Processor `json:"processor,omitempty" doc:"CPU features offered to migratable guests"`
	Lacks     []string   `json:"lacks,omitempty" doc:"CPU features that all other nodes have and this one lacks"`
}

// ClusterVM is a VM somewhere in a cluster.
type ClusterVM struct {
	Name      string   `json:"name"`
	Node      string   `json:"node,omitempty" doc:"where it is; nothing: it is off and belongs to no node"`
	Protected bool     `json:"protected" doc:"the cluster decides where it runs, and starts it again if its node is lost"`
	Site      string   `json:"site,omitempty" doc:"the site that it prefers"`
	Tags      []string `json:"tags,omitempty"`
	State     string   `json:"state" doc:"as that of a VM, or unknown"`
	Reason    string   `json:"reason,omitempty" doc:"why it is off or paused"`
	Waiting   string   `json:"waiting,omitempty" doc:"as that of a VM"`
	Uptime    float64  `json:"uptime" doc:"seconds since it was started"`
	VCPUs     int      `json:"vcpus"`
	Memory    uint64   `json:"memory" doc:"RAM in bytes"`
	Load      Load     `json:"load"`
	Usual     float64  `json:"usual,omitempty" doc:"percent of one CPU that it used over the last ten minutes"`
	// Addresses and Pending are those of VM.
	Addresses []string `json:"addresses,omitempty" doc:"as those of a VM"`
	Pending   int      `json:"pending,omitempty" doc:"how many changes of its definition are not in effect yet"`
	// Barred is that of VM.
	Barred []string `json:"barred,omitempty" doc:"incompatible nodes: they lack CPU features that the guest has seen, until it is stopped and started"`
}

// Moving is a VM on its way from a node to another one.
type Moving struct {
	VM    string `json:"vm"`
	From  string `json:"from"`
	To    string `json:"to"`
	Done  uint64 `json:"done" doc:"bytes that were sent"`
	Total uint64 `json:"total" doc:"bytes in all, as far as is known; 0 at first"`
	Task  string `json:"task,omitempty" doc:"of the node that it leaves, which does nothing else: cancel that, and the VM stays"`
}

// StateUnknown is that of a VM whose node does not answer.
const StateUnknown = "unknown"

// NewCluster is the body of POST /v1/cluster.
type NewCluster struct {
	Name string `json:"name" minLength:"1" maxLength:"63"`
}

// JoinCluster is the body of POST /v1/cluster/join.
type JoinCluster struct {
	Member string `json:"member" minLength:"1" maxLength:"255" doc:"address of any node of the cluster: HOST or HOST:PORT"`
}

// LeaveCluster is the body of POST /v1/cluster/leave.
type LeaveCluster struct {
	Force bool `json:"force,omitempty" doc:"forget a cluster that does not answer"`
}

// NewMember is the body of POST /v1/cluster/members, by which a node asks to be taken in.
type NewMember struct {
	Name      string   `json:"name" minLength:"1" maxLength:"63"`
	Addresses []string `json:"addresses" maxItems:"16" doc:"where other nodes reach it"`
	API       []string `json:"api" maxItems:"16" doc:"where users reach it"`
	Witness   bool     `json:"witness,omitempty" doc:"it only votes"`
	// Processor is the node's offer, of which earlier versions do not know.
	Processor *Processor `json:"processor,omitempty" doc:"CPU features offered to migratable guests"`
}

// Invitation is what a node has to know to join a cluster.
type Invitation struct {
	Cluster string              `json:"cluster" doc:"its number"`
	Name    string              `json:"name"`
	Members map[string][]string `json:"members" doc:"where other nodes reach them"`
}

// TieBreak is the body of PUT /v1/cluster/tie-break.
type TieBreak struct {
	Unit  string `json:"unit" minLength:"1" maxLength:"127" doc:"a LUN that nobody else uses, as SAN/NUMBER; it holds zeros"`
	Check bool   `json:"check,omitempty" doc:"only look whether this node could use it"`
}

// PreferredSite is the body of PUT /v1/cluster/preferred-site.
type PreferredSite struct {
	Site string `json:"site" maxLength:"63" doc:"as in node.site; empty: none is preferred"`
}

// Failover is the body of PUT /v1/cluster/failover.
type Failover struct {
	Nodes int `json:"nodes" minimum:"0" maximum:"1" doc:"1: refuse starts after which the loss of a node would leave HA VMs without one; 0: refuse none"`
}

// Drain is the body of POST /v1/cluster/drain.
type Drain struct {
	Check bool `json:"check,omitempty" doc:"only run the precheck of each migration"`
	Force bool `json:"force,omitempty" doc:"let the check pass although a disk of the node has the only current copy of a volume"`
}

// Protect is the body of POST /v1/vms/NAME/protect.
type Protect struct {
	Priority int    `json:"priority,omitempty" minimum:"-1000" maximum:"1000" doc:"VMs with a higher one are started first when a node is lost"`
	Apart    string `json:"apart,omitempty" maxLength:"63" doc:"VMs with the same word run on different nodes where possible"`
	Site     string `json:"site,omitempty" maxLength:"63" doc:"the VM runs in this site if a node there has room"`
}

// Balance is a proposal which VMs of the cluster should move.
type Balance struct {
	Version string        `json:"version" doc:"for If-Match; another one when other migrations are proposed"`
	Moves   []BalanceMove `json:"moves" doc:"one after the other"`
	Nodes   []BalanceNode `json:"nodes" doc:"the nodes that are up and not in maintenance mode"`
	Why     string        `json:"why,omitempty" doc:"why no migration helps"`
}

// BalanceMove is a VM that should go to another node.
type BalanceMove struct {
	VM   string `json:"vm"`
	From string `json:"from"`
	To   string `json:"to"`
}

// BalanceNode is what the moves of a Balance mean for a node.
type BalanceNode struct {
	Name         string  `json:"name"`
	Memory       uint64  `json:"memory" doc:"for all VMs together, in bytes"`
	CPUs         int     `json:"cpus" doc:"the CPUs that run VMs"`
	MemoryBefore uint64  `json:"memory-before" doc:"reserved for VMs now"`
	MemoryAfter  uint64  `json:"memory-after"`
	WantedBefore uint64  `json:"wanted-before,omitempty" doc:"the demand of its dynamic VMs beyond their reservations"`
	WantedAfter  uint64  `json:"wanted-after,omitempty"`
	CPUBefore    float64 `json:"cpu-before" doc:"percent of one CPU that its VMs used over the last ten minutes"`
	CPUAfter     float64 `json:"cpu-after"`
}
