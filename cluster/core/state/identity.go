package state

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ringo/internal/release"
	"ringo/internal/vmid"
)

// Key returns the text by which changes, commands and the holders of volumes refer to the VM. It never changes, so a
// rename disturbs nothing that is under way.
//
// The key is the VM's ID. A VM that was in the cluster, or was running, before it had an ID keeps the name that it had
// then: its lease and its open volumes go by that.
func (v *VM) Key() string { return cmp.Or(v.FixedKey, v.Name) }

// Ref returns the VM's ID and its name.
func (v *VM) Ref() vmid.Ref { return vmid.Ref{ID: v.Identity.ID(), Name: v.Name} }

// HasIDs reports whether the cluster's level gives VMs IDs.
func (s *State) HasIDs() bool { return s.Policy.Level >= release.Level05 }

// Named returns the VM with a name or a selector, or nil.
func (s *State) Named(name string) *VM {
	if key, ok := s.keys[name]; ok {
		return s.VMs[key]
	}
	if v := s.VMs[name]; v != nil && v.Name == name {
		return v
	}
	return nil
}

func (s *State) addToIndex(v *VM) {
	if v.FixedKey == "" {
		return
	}
	if s.keys == nil {
		s.keys = map[string]string{}
	}
	s.keys[v.Name] = v.FixedKey
	s.keys[v.Identity.ID().Selector()] = v.FixedKey
}

func (s *State) removeFromIndex(v *VM) {
	delete(s.keys, v.Name)
	delete(s.keys, v.Identity.ID().Selector())
}

// nameOf returns the name of the VM with a key, for an error. It returns the key of a VM that is gone.
func (s *State) nameOf(key string) string {
	if v := s.VMs[key]; v != nil {
		return v.Name
	}
	return key
}

// AssignIDs gives an ID and a claim to each VM that has none. It needs level 0.5, and is part of the entry that raises
// the level.
type AssignIDs struct {
	// Seed is random. Each member derives the same IDs from it.
	Seed string    `json:"seed"`
	Time time.Time `json:"time"`
	// UUIDs has the UUIDs in the definitions, by name, since this package does not parse definitions.
	UUIDs map[string]string `json:"uuids,omitempty"`
}

// AwaitsID reports whether AssignIDs would give the VM an ID. The second VM of an unfinished rename gets none, since
// the first still has their mark.
func (v *VM) AwaitsID() bool { return v.FixedKey == "" && v.Replaces.VM == "" }

func (s *State) assignIDs(a *AssignIDs) {
	for _, name := range slices.Sorted(maps.Keys(s.VMs)) {
		v := s.VMs[name]
		if !v.AwaitsID() {
			continue
		}
		derived := vmid.Derive(a.Seed, name)
		identity := v.Identity.Assign(derived, name, a.UUIDs[name], a.Time)
		if s.Named(identity.ID().Selector()) != nil { // two VMs had one mark
			identity = derived.WithClaim(identity.Claim())
		}
		v.Identity = identity
		v.FixedKey = name
		s.addToIndex(v)
	}
}
