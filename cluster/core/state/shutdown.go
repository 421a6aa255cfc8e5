package state

import (
	"maps"
	"slices"
	"time"
)

// Shutdown is an orderly shutdown of the cluster. While it is in the Policy no VM is placed or failed over, and
// a guest that powers off still counts as on. It ends when the nodes are back. It is never modified, only replaced.
type Shutdown struct {
	Reason string        `json:"reason"`
	Within time.Duration `json:"within"`
	// UPS has a node restart instead, if its mains are back when its guests are off.
	UPS bool `json:"ups,omitempty"`
	// Priorities lists the priorities of the VMs that were on, ascending. Each is a stage.
	Priorities []int `json:"priorities,omitempty"`
	// Nodes are the members that were up.
	Nodes map[string]Stopping `json:"nodes"`
}

// Stopping is a member's part in a Shutdown.
type Stopping struct {
	Boot uint64 `json:"boot"`
	// Stages counts those for which it has no running VM. After the priorities, its local VMs are one more.
	Stages int `json:"stages,omitempty"`
}

// Stops reports whether a start of a member has to shut down. s may be nil.
func (s *Shutdown) Stops(name string, boot uint64) bool {
	return s != nil && boot != 0 && s.Nodes[name].Boot == boot
}

// Behind names the members that have finished fewer stages.
func (s *Shutdown) Behind(stages int) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Nodes)), func(name string) bool { return s.Nodes[name].Stages >= stages })
}

// WithStages returns a copy with a member's progress.
func (s *Shutdown) WithStages(name string, stages int) *Shutdown {
	next := *s
	next.Nodes = maps.Clone(s.Nodes)
	next.Nodes[name] = Stopping{s.Nodes[name].Boot, stages}
	return &next
}
