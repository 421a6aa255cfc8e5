package catalog

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// nameIndex lists all volumes by name, and then by ID. Like a record it is never modified, only replaced.
type nameIndex []indexEntry

type indexEntry struct {
	name string
	id   ID
}

func compareEntries(a, b indexEntry) int {
	return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(a.id, b.id))
}

// index returns the state's index. It makes a new one after volumes were decoded, adopted or dropped in bulk.
func (s *State) index() nameIndex {
	if len(s.byName) == len(s.Volumes) {
		return s.byName
	}
	all := make(nameIndex, 0, len(s.Volumes))
	for id, v := range s.Volumes {
		all = append(all, indexEntry{v.Name, id})
	}
	slices.SortFunc(all, compareEntries)
	return all
}

// addVolume enters a new volume.
func (s *State) addVolume(v *Volume) {
	all, e := s.index(), indexEntry{v.Name, v.ID}
	at, _ := slices.BinarySearchFunc(all, e, compareEntries)
	s.byName = slices.Concat(all[:at], nameIndex{e}, all[at:])
	s.Volumes[v.ID] = v
}

// forgetVolume removes a volume's record.
func (s *State) forgetVolume(id ID) {
	all := s.index()
	at, _ := slices.BinarySearchFunc(all, indexEntry{s.Volumes[id].Name, id}, compareEntries)
	s.byName = slices.Concat(all[:at], all[at+1:])
	delete(s.Volumes, id)
}

// rename changes the name of a volume that editVolume has returned.
func (s *State) rename(v *Volume, name string) {
	s.forgetVolume(v.ID)
	v.Name = name
	s.addVolume(v)
}

// WithPrefix yields the volumes of a pool whose names begin with a prefix, by name.
func (s *State) WithPrefix(pool, prefix string) iter.Seq[*Volume] {
	return func(yield func(*Volume) bool) {
		all := s.index()
		at, _ := slices.BinarySearchFunc(all, indexEntry{name: prefix}, compareEntries)
		for ; at < len(all) && strings.HasPrefix(all[at].name, prefix); at++ {
			if v := s.Volumes[all[at].id]; v.Pool == pool && !yield(v) {
				return
			}
		}
	}
}

// Find returns the volume of a name; nil if there is none outside the trash.
func (s *State) Find(pool, name string) *Volume {
	for v := range s.WithPrefix(pool, name) {
		if v.Name != name {
			break
		}
		if v.Listed() {
			return v
		}
	}
	return nil
}

// VolumesOf returns all volumes of a pool, by name.
func (s *State) VolumesOf(pool string) []*Volume { return slices.Collect(s.WithPrefix(pool, "")) }
