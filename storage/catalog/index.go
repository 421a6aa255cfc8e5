package catalog

import (
	"iter"
	"slices"
)

// indexes finds the records by name.
type indexes struct {
	volumes  nameIndex
	embedded nameIndex // with the IDs of their hosts
}

// index returns the state's indexes. It makes new ones after volumes were decoded, adopted or dropped in bulk.
func (s *State) index() indexes {
	if s.byName.volumes.size == len(s.Volumes) {
		return s.byName
	}
	var volumes, embedded []indexEntry
	for id, v := range s.Volumes {
		volumes = append(volumes, indexEntry{v.Name, id})
		for _, e := range v.Embedded {
			embedded = append(embedded, indexEntry{e.Name, id})
		}
	}
	return indexes{newNameIndex(volumes), newNameIndex(embedded)}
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
	for _, e := range s.Volumes[id].Embedded {
		s.byName.embedded = s.byName.embedded.without(indexEntry{e.Name, id})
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
