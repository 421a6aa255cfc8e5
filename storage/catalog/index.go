package catalog

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// nameIndex lists names in order, each with the ID of a volume. Like a record it is never modified, only replaced.
type nameIndex []indexEntry

type indexEntry struct {
	name string
	id   ID
}

func compareEntries(a, b indexEntry) int {
	return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(a.id, b.id))
}

func (x nameIndex) with(e indexEntry) nameIndex {
	at, _ := slices.BinarySearchFunc(x, e, compareEntries)
	return slices.Concat(x[:at], nameIndex{e}, x[at:])
}

// without returns a copy that lacks one of the index's entries.
func (x nameIndex) without(e indexEntry) nameIndex {
	at, _ := slices.BinarySearchFunc(x, e, compareEntries)
	return slices.Concat(x[:at], x[at+1:])
}

func (x nameIndex) withPrefix(prefix string) iter.Seq[indexEntry] {
	return func(yield func(indexEntry) bool) {
		at, _ := slices.BinarySearchFunc(x, indexEntry{name: prefix}, compareEntries)
		for at < len(x) && strings.HasPrefix(x[at].name, prefix) && yield(x[at]) {
			at++
		}
	}
}

// indexes finds the records by name.
type indexes struct {
	volumes  nameIndex
	embedded nameIndex // with the IDs of their hosts
}

// index returns the state's indexes. It makes new ones after volumes were decoded, adopted or dropped in bulk.
func (s *State) index() indexes {
	if len(s.byName.volumes) == len(s.Volumes) {
		return s.byName
	}
	x := indexes{volumes: make(nameIndex, 0, len(s.Volumes))}
	for id, v := range s.Volumes {
		x.volumes = append(x.volumes, indexEntry{v.Name, id})
		for _, e := range v.Embedded {
			x.embedded = append(x.embedded, indexEntry{e.Name, id})
		}
	}
	slices.SortFunc(x.volumes, compareEntries)
	slices.SortFunc(x.embedded, compareEntries)
	return x
}

// addVolume enters a new volume.
func (s *State) addVolume(v *Volume) {
	s.byName = s.index()
	s.byName.volumes = s.byName.volumes.with(indexEntry{v.Name, v.ID})
	s.Volumes[v.ID] = v
}

// forgetVolume removes a volume's record.
func (s *State) forgetVolume(id ID) {
	s.byName = s.index()
	if v := s.Volumes[id]; len(v.Embedded) > 0 {
		s.byName.embedded = slices.DeleteFunc(slices.Clone(s.byName.embedded), func(e indexEntry) bool { return e.id == id })
	}
	s.byName.volumes = s.byName.volumes.without(indexEntry{s.Volumes[id].Name, id})
	delete(s.Volumes, id)
}

// rename changes the name of a volume that editVolume has returned.
func (s *State) rename(v *Volume, name string) {
	s.byName = s.index()
	s.byName.volumes = s.byName.volumes.without(indexEntry{v.Name, v.ID}).with(indexEntry{name, v.ID})
	v.Name = name
}

// WithPrefix yields the volumes of a pool whose names begin with a prefix, by name.
func (s *State) WithPrefix(pool, prefix string) iter.Seq[*Volume] {
	return func(yield func(*Volume) bool) {
		for e := range s.index().volumes.withPrefix(prefix) {
			if v := s.Volumes[e.id]; v.Pool == pool && !yield(v) {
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
