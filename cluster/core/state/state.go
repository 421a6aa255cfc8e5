package state

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// State is what the members agree on.
type State struct {
	// ID is a random number, by which a cluster knows its messages, and Name is for people.
	ID   uint64 `json:"id,omitempty"`
	Name string `json:"name,omitempty"`

	Members map[string]*Member `json:"members"`
	VMs     map[string]*VM     `json:"vms"`
	Policy  Policy             `json:"policy"`

	LastID    uint64 `json:"lastID"`    // that was given to a member
	LastEpoch uint64 `json:"lastEpoch"` // that was given to a VM
	// Sum is over all changes until now: two nodes that have it differently at the same
	// place of the log do not agree.
	Sum uint64 `json:"sum"`
}

// Policy is how the cluster as a whole behaves.
type Policy struct {
	// TieBreak says that two voters share a disk with a record of who may act alone.
	TieBreak bool   `json:"tieBreak,omitempty"`
	Unit     string `json:"unit,omitempty"`    // that disk, by its name on the nodes
	Version  uint64 `json:"version,omitempty"` // counts the changes by users
}

// Member is a node of the cluster, or a witness.
type Member struct {
	Name string `json:"name"`
	// ID is its name in the consensus. One that has forgotten its log gets a new one,
	// since it has also forgotten whom it voted for.
	ID uint64 `json:"id,omitempty"`
	// Boot is a random number of the start since which it runs. What ran before is gone.
	Boot    uint64 `json:"boot,omitempty"`
	Witness bool   `json:"witness,omitempty"` // it votes, and runs no VMs
	Away    bool   `json:"away,omitempty"`    // it gets no VMs, for maintenance
	Memory  uint64 `json:"memory,omitempty"`  // bytes for guests
	CPUs    int    `json:"cpus,omitempty"`
	Version uint64 `json:"version,omitempty"` // counts the changes by users
	// Processor is what guests that move can see on it; nil: it has not said so. Members of
	// earlier versions do not, and forget what others say.
	Processor *Processor `json:"processor,omitempty"`
	Place
}

// Processor describes one as cpuid.Baseline does. The state does not look into it.
type Processor struct {
	Vendor       string   `json:"vendor"`
	PhysAddrBits uint8    `json:"physAddrBits"`
	Features     []string `json:"features,omitempty"`
}

// Place is where a member is reached.
type Place struct {
	Addresses []string `json:"addresses,omitempty"` // by other members
	API       []string `json:"api,omitempty"`       // by users
}

// VM is a VM of the cluster.
type VM struct {
	Name       string   `json:"name"`
	Definition string   `json:"definition,omitempty"` // the state does not look into it
	Version    uint64   `json:"version"`              // counts the changes by users
	On         bool     `json:"on,omitempty"`         // whether it shall run
	Memory     uint64   `json:"memory,omitempty"`
	CPUs       int      `json:"cpus,omitempty"`
	Priority   int      `json:"priority,omitempty"` // higher ones are placed first
	Apart      string   `json:"apart,omitempty"`    // VMs with the same word go to different nodes where possible
	Nodes      []string `json:"nodes,omitempty"`    // that reach its disks; none: all do

	// Refused are nodes that could not have it since it was changed or turned on, and why.
	// The map is never changed, only replaced. Earlier versions do not know it.
	Refused map[string]string `json:"refused,omitempty"`

	Owner string `json:"owner,omitempty"` // the only node that may run it; none: nobody may
	Epoch uint64 `json:"epoch,omitempty"` // of the last change of the owner
	// Previous is the epoch before that change. It is 0 in a snapshot from an earlier version.
	Previous uint64 `json:"previous,omitempty"`
}

// New is the state of a cluster that has only its first member.
func New(first Member) *State {
	first.ID = 1
	return &State{Members: map[string]*Member{first.Name: &first}, VMs: map[string]*VM{}, LastID: 1}
}

// Decode reads what Encode gave.
func Decode(data []byte) (*State, error) {
	s := &State{}
	if len(data) == 0 || data[0] != format {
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
	return s, nil
}

// Encode gives the state as bytes, equal ones for equal states.
func (s *State) Encode() []byte { return encode(s) }

// Member finds a member by its name in the consensus; nil if there is none.
func (s *State) Member(id uint64) *Member {
	for _, m := range s.Members {
		if m.ID == id && id != 0 {
			return m
		}
	}
	return nil
}

// Names are those of all members, in order.
func (s *State) Names() []string { return slices.Sorted(maps.Keys(s.Members)) }
