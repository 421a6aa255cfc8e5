package v1

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Cluster is a cluster as one of its nodes sees it.
type Cluster struct {
	Name    string      `json:"name"`
	Self    string      `json:"self" doc:"the node that answers"`
	Members []Member    `json:"members" doc:"sorted by name"`
	VMs     []ClusterVM `json:"vms" doc:"HA VMs and the local VMs of all nodes, by name"`
	Links   []Link      `json:"links" doc:"links as measured by all nodes that answer, sorted by node, peer and address"`
	Moves   []Moving    `json:"moves" doc:"running live migrations, sorted by node and name"`
	// Processor is the cluster's baseline.
	Processor *Processor `json:"processor,omitempty" doc:"the CPU baseline of HA VMs from their next start on; absent if a node does not report its CPU features, and then each VM sees its node's processor"`

	PreferredSite string `json:"preferred-site,omitempty" doc:"the site that has the leader, and keeps quorum when the link between the sites is cut"`

	Failover  int    `json:"failover,omitempty" doc:"node failures for which capacity is reserved. Default: 0"`
	Shortfall string `json:"shortfall,omitempty" doc:"why the failover capacity is missing, and what would help"`

	AutoBalance bool `json:"auto-balance,omitempty" doc:"the cluster migrates HA VMs by itself"`

	Suspension *HASuspension `json:"ha-suspension,omitempty" doc:"absent while HA is in effect for all nodes"`

	CanUpdate     bool           `json:"can-update,omitempty" doc:"the node that answers has POST /v1/cluster/update"`
	CanUpdateLive bool           `json:"can-update-live,omitempty" doc:"it also has POST /v1/cluster/live-update"`
	Update        *RollingUpdate `json:"update,omitempty" doc:"the rolling update that a member coordinates now"`

	Revision string          `json:"revision,omitempty" doc:"for since in the next request to the same node; absent for a role that is limited to some VMs"`
	Changes  *ClusterChanges `json:"changes,omitempty" doc:"present if the node knows the revision in since. Then vms has only the VMs that are new, or have changed in more than their load and uptime. CPU features are left out, and so are the links unless the request asks for them"`
}

// ClusterChanges completes an answer that has only what has changed. It names a VM as NODE/NAME, and as /NAME if that is
// on no node.
type ClusterChanges struct {
	Gone  []string        `json:"gone,omitempty" doc:"the VMs that are no longer in the list, as NODE/NAME"`
	Loads map[string]Load `json:"loads,omitempty" doc:"of the VMs that the request has named, as NODE/NAME"`

	Measures map[string]map[string]float64 `json:"measures,omitempty" doc:"for each measure that the request has named, its value for each VM, by NODE/NAME. A value has three digits, and is left out if it is 0"`
}

// VMChanges lists a node's VMs for another node, which has an earlier revision of that list.
type VMChanges struct {
	Revision string     `json:"revision" doc:"for since in the next request"`
	VMs      []VMChange `json:"vms" doc:"all VMs of the node"`
}

// VMChange has what always changes about a VM, and the rest only if that has changed.
type VMChange struct {
	Key    string  `json:"key" doc:"tells the VM from the node's others"`
	Uptime float64 `json:"uptime,omitempty" doc:"as in the VM's description"`
	Usual  float64 `json:"usual,omitempty" doc:"as in the VM's description"`
	Load   Load    `json:"load,omitzero" required:"false"`
	VM     *VM     `json:"vm,omitempty" doc:"absent if it is as in the earlier revision, apart from the fields above"`
}

// HASuspension describes a period in which HA VMs keep running without quorum,
// and do not fail over.
type HASuspension struct {
	Until   time.Time `json:"until" doc:"when it ends at the latest"`
	Awaited []string  `json:"awaited,omitempty" doc:"it is over, except for these nodes, which have not confirmed that"`
}

// SetHA is the body of PUT /v1/cluster/ha.
type SetHA struct {
	On  bool `json:"on" doc:"false: HA VMs keep running without quorum, and do not fail over"`
	For int  `json:"for,omitempty" doc:"seconds until HA is on again, from 60 to 86400; required to turn it off"`
}

// PowerOn is the body of POST /v1/cluster/members/NAME/poweron.
type PowerOn struct {
	Within int `json:"within,omitempty" doc:"seconds in which the node must answer, from 10 to 3600; 600 if absent"`
}

// RollingUpdate is a running POST /v1/cluster/update.
type RollingUpdate struct {
	Node string `json:"node" doc:"the coordinator, which is updated last"`
	Task string `json:"task" doc:"on the coordinator; cancel it to stop the update"`
	Step string `json:"step,omitempty" doc:"the node that is being updated, and what it does"`
}

// Processor is one that guests can see wherever they run.
type Processor struct {
	Vendor      string   `json:"vendor" doc:"CPUID vendor: GenuineIntel or AuthenticAMD"`
	AddressBits int      `json:"address-bits" doc:"width of physical addresses"`
	Features    []string `json:"features" maxItems:"1024" doc:"CPU features, named as in Linux's /proc/cpuinfo"`
	Nested      []string `json:"nested,omitempty" maxItems:"1024" doc:"features of nested virtualization: svm or vmx, then optional ones"`
}

// Member is a node of a cluster.
type Member struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses" doc:"addresses of the node's API"`
	Site      string   `json:"site,omitempty" doc:"the node's site"`
	Leads     bool     `json:"leads" doc:"the Raft leader, which places VMs"`
	Votes     bool     `json:"votes" doc:"a voter; the cluster has quorum while a majority of the voters is up"`
	Away      bool     `json:"away" doc:"in maintenance mode: no VMs are placed on it"`
	Witness   bool     `json:"witness" doc:"a witness, which only votes"`
	Problem   string   `json:"problem,omitempty" doc:"why the node does not answer"`
	Software  string   `json:"software,omitempty" doc:"version of Ringo"`
	Level     string   `json:"level,omitempty" doc:"as in its own status"`
	CPUs      int      `json:"cpus" doc:"the CPUs that run VMs"`
	Memory    Memory   `json:"memory"`
	Load      Load     `json:"load"`
	Health    Health   `json:"health"`
	// TasksChanged lets a client that polls the cluster ask only those nodes for their tasks that have news.
	TasksChanged time.Time `json:"tasks-changed,omitzero" required:"false" doc:"as in its own status"`
	// Processor is the node's offer.
	Processor *Processor `json:"processor,omitempty" doc:"CPU features offered to migratable guests"`
	Lacks     []string   `json:"lacks,omitempty" doc:"CPU features that all other nodes have and this one lacks"`

	Own        OwnLoad    `json:"own,omitzero" required:"false" doc:"as in its own status"`
	CPUReserve CPUReserve `json:"cpu-reserve,omitzero" required:"false" doc:"as in its own status"`
}

// ClusterVM is a VM somewhere in a cluster.
type ClusterVM struct {
	Name      string   `json:"name"`
	ID        string   `json:"id,omitempty" doc:"as in the VM's own description"`
	Node      string   `json:"node,omitempty" doc:"the VM's node; absent if it is off and not placed"`
	Protected bool     `json:"protected" doc:"an HA VM: the cluster places it, and restarts it if its node is lost"`
	Site      string   `json:"site,omitempty" doc:"preferred site"`
	Tags      []string `json:"tags,omitempty"`
	State     string   `json:"state" doc:"the VM's state, or unknown"`
	Status    VMStatus `json:"status,omitzero" required:"false" doc:"one state and one reason, to show to people; absent from nodes of release 0.4 or earlier"`
	Template  bool     `json:"template,omitempty"`
	Reverting bool     `json:"reverting,omitempty" doc:"it is being reverted to a snapshot"`
	Reason    string   `json:"reason,omitempty" doc:"why it is off or paused"`
	Unplaced  bool     `json:"unplaced,omitempty" doc:"it should run, and no node can take it"`
	Failure   string   `json:"failure,omitempty" doc:"why its last start has failed"`
	Waiting   string   `json:"waiting,omitempty" doc:"what the VM is waiting for"`
	Uptime    float64  `json:"uptime" doc:"seconds since it was started"`
	Starts    uint64   `json:"starts,omitempty" doc:"as in the VM's own description"`
	VCPUs     int      `json:"vcpus"`
	Memory    uint64   `json:"memory" doc:"RAM in bytes"`
	Storage   uint64   `json:"storage,omitempty" doc:"bytes of the volumes that its disks write to"`
	Load      Load     `json:"load"`
	Usual     float64  `json:"usual,omitempty" doc:"percent of one CPU that it used over the last ten minutes"`
	// Addresses and Pending mean the same as in VM.
	Addresses  []string `json:"addresses,omitempty" doc:"the guest's IP addresses"`
	Pending    int      `json:"pending,omitempty" doc:"how many changes of its definition are not in effect yet"`
	Protection *Protect `json:"protection,omitempty" doc:"of an HA VM"`
	// Barred means the same as in VM.
	Barred []string `json:"barred,omitempty" doc:"incompatible nodes: they lack CPU features that the guest has seen, until it is stopped and started"`

	FaultTolerance *FaultTolerance `json:"fault-tolerance,omitempty" doc:"of a fault-tolerant VM that is on"`
	Restore        *LiveRestore    `json:"restore,omitempty" doc:"present until a live restore has filled its disks"`
	Folder         string          `json:"folder,omitempty" doc:"as in its definition"`
	Leased         []string        `json:"leased,omitempty" doc:"as in the VM's own description"`
}

// Moving is a VM on its way from a node to another one.
type Moving struct {
	VM    string `json:"vm"`
	From  string `json:"from"`
	To    string `json:"to"`
	Done  uint64 `json:"done" doc:"bytes that were sent"`
	Total uint64 `json:"total" doc:"total bytes, as far as known; 0 at first"`
	Task  string `json:"task,omitempty" doc:"the migration's task on the source node; canceling it leaves the VM there"`
	Limit uint64 `json:"limit,omitempty" doc:"its present share of node.migration-rate, in bytes a second"`
}

// StateUnknown is the state of a VM whose node does not answer.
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
	Force bool `json:"force,omitempty" doc:"leave even if the cluster does not answer"`
}

// Removal is the answer of GET /v1/cluster/members/NAME/removal. It names what the cluster loses with a dead node.
type Removal struct {
	Recoverable []string `json:"recoverable,omitempty" doc:"VMs and templates without HA whose disks are shared. Until the removal, another node can recover them"`
	VMs         []string `json:"vms,omitempty" doc:"its other VMs without HA"`
	Templates   []string `json:"templates,omitempty" doc:"its other templates without HA"`
	Volumes     []string `json:"volumes,omitempty" doc:"cluster volumes whose only current copy is on its disks"`
	NeedsForce  bool     `json:"needs-force,omitempty" doc:"it has recoverable VMs or such volumes, so the removal needs force"`
}

// NewMember is the body of POST /v1/cluster/members, by which a node asks to
// join.
type NewMember struct {
	Name      string   `json:"name" minLength:"1" maxLength:"63"`
	Addresses []string `json:"addresses" maxItems:"16" doc:"the addresses at which other nodes reach it"`
	API       []string `json:"api" maxItems:"16" doc:"the addresses at which users reach it"`
	Witness   bool     `json:"witness,omitempty" doc:"a witness, which only votes"`
	// Processor is the node's offer, of which earlier versions do not know.
	Processor *Processor `json:"processor,omitempty" doc:"CPU features offered to migratable guests"`
}

// Invitation has the data that a node needs to join a cluster.
type Invitation struct {
	Cluster string              `json:"cluster" doc:"ID of the cluster"`
	Name    string              `json:"name"`
	Members map[string][]string `json:"members" doc:"the addresses at which other nodes reach them"`
}

// TieBreak is the body of PUT /v1/cluster/tie-break.
type TieBreak struct {
	Unit  string `json:"unit" minLength:"1" maxLength:"127" doc:"an unused LUN that holds only zeros, as SAN/NUMBER"`
	Check bool   `json:"check,omitempty" doc:"only check whether this node could use the LUN"`
}

// PreferredSite is the body of PUT /v1/cluster/preferred-site.
type PreferredSite struct {
	Site string `json:"site" maxLength:"63" doc:"as in node.site; empty: none is preferred"`
}

// Failover is the body of PUT /v1/cluster/failover.
type Failover struct {
	Nodes int `json:"nodes" minimum:"0" maximum:"1" doc:"1: refuse starts after which the loss of a node would leave HA VMs without capacity; 0: reserve none"`
}

// Drain is the body of POST /v1/cluster/drain.
type Drain struct {
	Check   bool `json:"check,omitempty" doc:"only run the precheck of each migration"`
	Force   bool `json:"force,omitempty" doc:"let the check pass although a disk of the node has the only current copy of a volume"`
	HAOnly  bool `json:"ha-only,omitempty" doc:"leave the VMs without HA on the node"`
	Stopped bool `json:"stopped,omitempty" doc:"also migrate the VMs that are off"`
}

// Protect is the body of POST /v1/vms/NAME/protect, and the protection of an HA VM.
type Protect struct {
	Priority int    `json:"priority,omitempty" minimum:"-1000" maximum:"1000" doc:"VMs with a higher priority restart first after a failover"`
	Apart    string `json:"apart,omitempty" maxLength:"63" doc:"anti-affinity group: its VMs run on different nodes where possible"`
	Site     string `json:"site,omitempty" maxLength:"63" doc:"the VM runs in this site if a node there has room"`
	Nodes    Names  `json:"nodes,omitempty" doc:"the VM runs on one of these nodes if one is up and has room"`
	Strict   bool   `json:"strict,omitempty" doc:"with nodes: it never runs on another, and stays down instead"`
	Together string `json:"together,omitempty" maxLength:"63" doc:"affinity group: its VMs run on one node where possible"`
}

// For adapts the protection to a cluster with the given members: it drops the
// site and the nodes that the cluster lacks. notes describes what was dropped.
// It is an error if a strict rule is left without nodes.
func (p Protect) For(members []Member) (_ Protect, notes []string, err error) {
	if p.Site != "" && !slices.ContainsFunc(members, func(m Member) bool { return m.Site == p.Site }) {
		notes, p.Site = append(notes, "it prefers no site, since the cluster has no site "+p.Site), ""
	}
	var kept []string
	for _, name := range p.Nodes.List() {
		if slices.ContainsFunc(members, func(m Member) bool { return m.Name == name && !m.Witness }) {
			kept = append(kept, name)
		} else {
			notes = append(notes, "its nodes lack "+name+", since the cluster has no such node")
		}
	}
	if p.Strict && len(kept) == 0 {
		return p, nil, fmt.Errorf("it may run only on %s, and the cluster has no such node", strings.Join(p.Nodes.List(), ", "))
	}
	p.Nodes = NamesOf(kept...)
	return p, notes, nil
}

// Balancing is the body of PUT /v1/cluster/balancing.
type Balancing struct {
	Auto bool `json:"auto" doc:"the cluster migrates HA VMs by itself, for their placement rules and an even load"`
}

// Balance is a proposal which VMs of the cluster should move.
type Balance struct {
	Version string        `json:"version" doc:"for If-Match; changes when other migrations are proposed"`
	Moves   []BalanceMove `json:"moves" doc:"proposed migrations, in order"`
	Nodes   []BalanceNode `json:"nodes" doc:"the nodes that are up and not in maintenance mode"`
	Why     string        `json:"why,omitempty" doc:"why no migration helps"`
}

// BalanceMove is a VM that should go to another node.
type BalanceMove struct {
	VM   string `json:"vm"`
	From string `json:"from"`
	To   string `json:"to"`
}

// BalanceNode is a node's load before and after the migrations of a Balance.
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

// Shutdown asks for an orderly shutdown of the cluster.
type Shutdown struct {
	Within int `json:"within,omitempty" doc:"seconds until the nodes are off, from 30 to 7200; 300 if absent"`
}

// ShutdownPlan is a shutdown that has begun.
type ShutdownPlan struct {
	Within    int      `json:"within" doc:"seconds until the nodes are off"`
	Nodes     []string `json:"nodes" doc:"the nodes that shut down"`
	Unreached []string `json:"unreached,omitempty" doc:"the nodes that do not answer, and are left as they are"`
}
