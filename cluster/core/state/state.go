package state

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/cpuclaim"
	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/storage/catalog"
)

// State is the replicated state of a cluster.
type State struct {
	// ID is random and identifies the cluster in messages. Name is for display.
	ID   uint64 `json:"id,omitempty"`
	Name string `json:"name,omitempty"`

	Members map[string]*Member `json:"members"`
	VMs     map[string]*VM     `json:"vms"` // by VM.Key
	Policy  Policy             `json:"policy"`
	// Inventories has an entry for each member that has reported its VMs without HA, by name.
	Inventories map[string]Inventory `json:"inventories,omitempty"`
	Storage     *catalog.State       `json:"storage,omitempty"` // nil until the first cluster pool

	Suspension Suspension `json:"suspension,omitzero"`

	// Receipts holds the receipts of the latest successful changes that had one, the oldest first. Earlier versions
	// drop them all.
	Receipts []uint64 `json:"receipts,omitempty"`

	LastID    uint64 `json:"lastID"`    // the last Raft ID assigned
	LastEpoch uint64 `json:"lastEpoch"` // the last epoch assigned
	// Sum is a checksum of all changes so far. Two nodes with different sums at the same log index
	// have diverged.
	Sum uint64 `json:"sum"`

	keys map[string]string // the keys of the VMs with IDs, by name and by selector
}

// Policy holds the cluster-wide settings.
type Policy struct {
	// TieBreak says that the two voters share a quorum disk.
	TieBreak   bool   `json:"tieBreak,omitempty"`
	QuorumDisk string `json:"unit,omitempty"`    // the name of its LUN
	Version    uint64 `json:"version,omitempty"` // counts the changes by users

	// PreferredSite has the leader, and the majority of two sites. It needs FeatureSites.
	PreferredSite string `json:"preferredSite,omitempty"`
	// Failover is for the loss of how many nodes room is kept: 0 or 1. It needs FeatureMemory.
	Failover int `json:"failover,omitempty"`
	// Balance has the leader balance the load. It needs FeaturePlacement.
	Balance bool `json:"balance,omitempty"`
	// Settings are the networks, SANs and pools of all nodes, opaque to this package. It needs FeatureSettings.
	Settings string `json:"settings,omitempty"`
	// Shutdown is nil while the cluster runs. It needs FeatureShutdown.
	Shutdown *Shutdown `json:"shutdown,omitempty"`
	// Level is the level of all members. In a cluster that an earlier release has made, it is 0 until all members have
	// FeatureLevels.
	Level release.Level `json:"level,omitempty"`
}

// Member is a node of the cluster, or a witness.
type Member struct {
	Name string `json:"name"`
	// ID is the Raft ID. A member that has lost its log gets a new one, since it has also forgotten
	// its vote.
	ID uint64 `json:"id,omitempty"`
	// Boot is a random number that identifies the member's current start.
	Boot        uint64 `json:"boot,omitempty"`
	Witness     bool   `json:"witness,omitempty"` // it votes, and runs no VMs
	Maintenance bool   `json:"away,omitempty"`    // it gets no VMs
	Memory      uint64 `json:"memory,omitempty"`  // bytes for guests
	CPUs        int    `json:"cpus,omitempty"`
	Version     uint64 `json:"version,omitempty"` // counts the changes by users
	// Processor is the CPU model that it offers to migratable guests; nil if it has not reported
	// one. Members of earlier versions report none, and drop the reports of others.
	Processor *Processor `json:"processor,omitempty"`
	// Features are what the member's current start has announced, and Site is where it stands; see Describe.
	Features   []string   `json:"features,omitempty"`
	Site       string     `json:"site,omitempty"`
	Overcommit Overcommit `json:"overcommit,omitzero"`
	// LocalCPUs is what its VMs without HA claim of its CPUs now. It needs level 0.5.
	LocalCPUs cpuclaim.Claim `json:"localCPUs,omitzero"`
	// LogSize is how many bytes its journal holds; 0 if it has not announced that.
	LogSize int `json:"logSize,omitempty"`
	Endpoints
}

// Overcommit is what a member has for dynamic HA VMs beside its Memory, in bytes. Members of earlier
// versions report none, and drop the reports of others.
type Overcommit struct {
	Swap     uint64 `json:"swap,omitempty"`
	Unbacked uint64 `json:"unbacked,omitempty"`
	// Wanted is roughly the demand of its VMs beyond their reservations.
	Wanted uint64 `json:"wanted,omitempty"`
}

// Processor mirrors cpuid.Baseline.
type Processor struct {
	Vendor       string   `json:"vendor"`
	PhysAddrBits uint8    `json:"physAddrBits"`
	Features     []string `json:"features,omitempty"`
	Nested       []string `json:"nested,omitempty"` // needs level 0.4
}

// At returns the CPU model without the parts that a level does not allow in the state. p may be nil.
func (p *Processor) At(level release.Level) *Processor {
	if p == nil || level >= release.Level04 {
		return p
	}
	return &Processor{Vendor: p.Vendor, PhysAddrBits: p.PhysAddrBits, Features: p.Features}
}

// Nests reports whether the member offers nested virtualization.
func (m *Member) Nests() bool { return m.Processor != nil && len(m.Processor.Nested) > 0 }

// Endpoints are the addresses of a member.
type Endpoints struct {
	Addresses []string `json:"addresses,omitempty"` // for other members
	API       []string `json:"api,omitempty"`       // for API clients
}

// VM is an HA VM.
type VM struct {
	Name         string   `json:"name"`
	Definition   string   `json:"definition,omitempty"` // opaque to this package
	Version      uint64   `json:"version"`              // counts the changes by users
	On           bool     `json:"on,omitempty"`         // whether it should run
	Memory       uint64   `json:"memory,omitempty"`
	CPUs         int      `json:"cpus,omitempty"`
	Priority     int      `json:"priority,omitempty"` // higher ones are placed first
	AntiAffinity string   `json:"apart,omitempty"`    // VMs of one anti-affinity group go to different nodes where possible
	Nodes        []string `json:"nodes,omitempty"`    // the only nodes that may run it; empty: all

	// Preferred are the nodes on which it runs if one has room, and the VMs of one Affinity group share a node
	// where possible. They and Nodes need FeaturePlacement.
	Preferred []string `json:"preferred,omitempty"`
	Affinity  string   `json:"together,omitempty"`

	// Site is where it runs if a node there has room. It needs FeatureSites.
	Site string `json:"site,omitempty"`

	// DeviceMemory is what it takes of a node besides Memory. Earlier versions lack it, and such VMs.
	DeviceMemory uint64 `json:"deviceMemory,omitempty"`
	// MemoryMin is the minimum of a dynamic VM, and 0 for any other. It needs FeatureMemory.
	MemoryMin uint64 `json:"memoryMin,omitempty"`
	// Nested keeps it to members that offer nested virtualization, of either vendor. It needs level 0.4.
	Nested bool `json:"nested,omitempty"`
	// CPUClaim keeps it to members that can keep its reservation and its pins. It needs level 0.5.
	CPUClaim cpuclaim.Claim `json:"cpuClaim,omitzero"`

	// FaultTolerant asks for a secondary while it runs. It needs level 0.4.
	FaultTolerant bool `json:"faultTolerant,omitempty"`
	// SecondarySite is where its secondary should stand. It needs level 0.4.
	SecondarySite string `json:"secondarySite,omitempty"`
	// Identity has its ID from level 0.5 on.
	Identity vmid.Identity `json:"identity,omitempty"`
	// FixedKey is set together with the ID; see Key.
	FixedKey string `json:"key,omitempty"`
	// Replaces is the VM that is being renamed to this one, until that is deleted. Earlier versions drop it. A VM with
	// an ID is renamed in one entry instead.
	Replaces Delete `json:"replaces,omitzero"`
	// Volumes are the cluster volumes that its definition names, as POOL/NAME.
	Volumes []string `json:"volumes,omitempty"`

	NVRAM NVRAM `json:"nvram,omitzero"` // a definition sets it only for a new VM

	// Refused maps the nodes that refused the VM since it was last changed or turned on to their
	// reasons. The map is never modified, only replaced. Earlier versions lack it.
	Refused map[string]string `json:"refused,omitempty"`

	Owner string `json:"owner,omitempty"` // the only node that may run it; empty: none may
	Epoch uint64 `json:"epoch,omitempty"` // of the last change of the owner
	// Previous is the epoch before that change. It is 0 in a snapshot from an earlier version.
	Previous uint64 `json:"previous,omitempty"`

	// Secondaries lists the secondaries of this epoch, the oldest first. The list is never modified, only replaced.
	Secondaries []Secondary `json:"secondaries,omitempty"`
	// Dropped is the last secondary that has failed in this epoch, until another is protected.
	Dropped Dropped `json:"dropped,omitzero"`
	// Promoted is the ID of the secondary from which the owner continues; 0 if the epoch began otherwise.
	Promoted uint64 `json:"promoted,omitempty"`
}

// MayRunOn reports whether a node is among the VM's Nodes, if it has any.
func (v *VM) MayRunOn(node string) bool { return len(v.Nodes) == 0 || slices.Contains(v.Nodes, node) }

// CheckNode returns an error if the VM's placement rules forbid a node.
func (v *VM) CheckNode(node string) error {
	if v.MayRunOn(node) {
		return nil
	}
	return fmt.Errorf("%w: VM %s may run only on %s, not on %s", ErrBound, v.Name, strings.Join(v.Nodes, ", "), node)
}

// ErrBound says that a VM is kept from a node.
var ErrBound = errcode.Conflict.Suggest("a placement rule forbids it", remedy.ChangeAllowedNodes)

// TotalMemory is the most that the VM takes of a member's Memory when it starts.
func (v *VM) TotalMemory() uint64 { return v.Memory + v.DeviceMemory }

// New is the state of a cluster that has only its first member.
func New(first Member) *State {
	first.ID = 1
	return &State{Members: map[string]*Member{first.Name: &first}, VMs: map[string]*VM{}, LastID: 1}
}

// Decode is the inverse of State.Encode.
func Decode(data []byte) (*State, error) {
	s := &State{}
	if !knownFormat(data) {
		return nil, fmt.Errorf("%w: the state of the cluster", ErrFormat)
	}
	if err := json.Unmarshal(data[1:], s); err != nil {
		return nil, fmt.Errorf("the state of the cluster: %w", err)
	}
	if s.Members == nil {
		s.Members = map[string]*Member{}
	}
	if s.VMs == nil {
		s.VMs = map[string]*VM{}
	}
	for _, v := range s.VMs {
		s.addToIndex(v)
	}
	return s, nil
}

// Encode serializes the state. Equal states give equal bytes.
func (s *State) Encode() []byte {
	return encode(s, s.Storage != nil, s.hasNVRAMVolumes(), s.Policy.Level)
}

// Member finds a member by its Raft ID; nil if there is none.
func (s *State) Member(id uint64) *Member {
	for _, m := range s.Members {
		if m.ID == id && id != 0 {
			return m
		}
	}
	return nil
}

// Names returns the sorted names of all members.
func (s *State) Names() []string { return slices.Sorted(maps.Keys(s.Members)) }
