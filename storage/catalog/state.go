package catalog

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// ID identifies a pool, a LUN or a volume. It is random and never 0.
type ID uint64

// State describes all cluster pools. The nil State has none.
type State struct {
	// Clock counts the changes. Epochs, fences and the lifetimes of routes are readings of it.
	Clock   uint64            `json:"clock"`
	Nodes   map[string]uint16 `json:"nodes"` // the number of each node in reservation keys, from 1
	Pools   map[string]*Pool  `json:"pools"`
	LUNs    map[ID]*LUN       `json:"luns"`
	Volumes map[ID]*Volume    `json:"volumes"`

	byName indexes
}

// New returns a state without pools.
func New() *State {
	return &State{Nodes: map[string]uint16{}, Pools: map[string]*Pool{}, LUNs: map[ID]*LUN{}, Volumes: map[ID]*Volume{}}
}

// Snapshot returns a copy that later changes do not affect.
func (s *State) Snapshot() *State {
	if s == nil {
		return New()
	}
	return &State{s.Clock, maps.Clone(s.Nodes), maps.Clone(s.Pools), maps.Clone(s.LUNs), maps.Clone(s.Volumes), s.index()}
}

// Log is a node's access to the replicated State.
type Log interface {
	// State returns the latest snapshot, never nil, and a channel that is closed when there is a
	// newer one.
	State() (*State, <-chan struct{})
	// Propose submits a change in this node's name, and returns when State includes it. If ctx ends
	// first, the change may still be applied.
	Propose(ctx context.Context, c *Change) error
}

// Pool is a set of LUNs.
type Pool struct {
	ID     ID     `json:"id"`
	Name   string `json:"name"`
	Copies int    `json:"copies"`         // of new volumes
	Slab   uint64 `json:"slab,omitempty"` // bytes; 0 until it has a LUN
	Sector uint32 `json:"sector,omitempty"`
	// Encryption is nil for a plain pool.
	Encryption *Encryption `json:"encryption,omitempty"`
	// Era counts the adoptions. It orders the records on the LUNs that different clusters wrote.
	Era uint32 `json:"era,omitempty"`
	// Adopting says that its volumes have yet to be read from the LUNs, so no slab is free.
	Adopting bool `json:"adopting,omitempty"`

	Integrity Integrity `json:"integrity,omitzero"`
}

// MaxCopies is the most current legs that a volume is asked to have.
const MaxCopies = 3

// LUNsOf returns the LUNs of a pool, by name.
func (s *State) LUNsOf(pool string) []*LUN {
	return s.selectLUNs(func(l *LUN) bool { return l.Pool == pool })
}

func (s *State) selectLUNs(which func(*LUN) bool) (all []*LUN) {
	for _, l := range s.LUNs {
		if which(l) {
			all = append(all, l)
		}
	}
	slices.SortFunc(all, func(a, b *LUN) int { return cmp.Or(cmp.Compare(a.String(), b.String()), cmp.Compare(a.ID, b.ID)) })
	return all
}

// ClonesOf returns the names of the linked clones of a template, those in the trash included.
func (s *State) ClonesOf(base ID) (names []string) {
	for _, v := range s.Volumes {
		if v.Base == base && !v.Deleting {
			names = append(names, v.Name)
		}
	}
	slices.Sort(names)
	return names
}

// editLUN replaces a LUN by a copy that the caller may change. Its maps and slices are still shared.
func (s *State) editLUN(id ID) *LUN {
	l := *s.LUNs[id]
	s.LUNs[id] = &l
	return &l
}

// editVolume replaces a volume by a copy that the caller may change, with its own list of legs.
func (s *State) editVolume(id ID) *Volume {
	v := s.Volumes[id].clone()
	s.Volumes[id] = v
	return v
}

// with returns a copy of a map with one more entry.
func with[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	next := make(map[K]V, len(m)+1)
	maps.Copy(next, m)
	next[key] = value
	return next
}

// without returns a copy of a map that lacks a key.
func without[K comparable, V any](m map[K]V, key K) map[K]V {
	next := maps.Clone(m)
	delete(next, key)
	return next
}

// Hosts returns the nodes whose own disks have a current leg of each volume, by POOL/NAME.
func (s *State) Hosts() map[string][]string {
	if s == nil {
		return nil
	}
	hosts := map[string][]string{}
	for _, v := range s.Volumes {
		for _, g := range v.Legs {
			if g.State == Current && v.Listed() && s.LUNs[g.Runs[0].LUN].Node != "" {
				hosts[v.FullName()] = append(hosts[v.FullName()], s.LUNs[g.Runs[0].LUN].Node)
			}
		}
	}
	return hosts
}
