package catalog

import (
	"fmt"
	"iter"
	"slices"
)

// Embedded describes a small read-only volume that lies in the private pool of another volume, its host. It takes no
// slab of its own. Its name is in the name space of the pool's volumes. It needs level 0.5.
//
// The host's owner reports what the private pool has, and such a report cannot be refused. So the catalog leaves out an
// embedded volume whose name is taken, and the owner then deletes it.
type Embedded struct {
	Snapshot
	// Since is the Clock at which it was listed. That tells it from an earlier one of its name.
	Since uint64 `json:"since"`
}

// EmbeddedWithPrefix yields the embedded volumes of a pool whose names begin with a prefix, by name and with their hosts.
// A host may be in the trash.
func (s *State) EmbeddedWithPrefix(pool, prefix string) iter.Seq2[*Volume, Embedded] {
	return func(yield func(*Volume, Embedded) bool) {
		for entry := range s.index().embedded.withPrefix(prefix) {
			host := s.Volumes[entry.id]
			if host.Pool != pool || host.Deleting {
				continue
			}
			if e, ok := host.embedded(entry.name); ok && !yield(host, e) {
				return
			}
		}
	}
}

// FindEmbedded returns the embedded volume of a name. host is nil if there is none.
func (s *State) FindEmbedded(pool, name string) (host *Volume, e Embedded) {
	for host, e := range s.EmbeddedWithPrefix(pool, name) {
		if e.Name == name {
			return host, e
		}
		break
	}
	return nil, Embedded{}
}

// IsTaken reports whether a volume or an embedded volume has a name.
func (s *State) IsTaken(pool, name string) bool {
	host, _ := s.FindEmbedded(pool, name)
	return host != nil || s.Find(pool, name) != nil
}

func (v *Volume) embedded(name string) (Embedded, bool) {
	i := slices.IndexFunc(v.Embedded, func(e Embedded) bool { return e.Name == name })
	if i < 0 {
		return Embedded{}, false
	}
	return v.Embedded[i], true
}

// Content returns what the volume's owner has last reported.
func (v *Volume) Content() Content {
	c := Content{Size: v.Size, Used: v.Used, Snapshots: v.Snapshots}
	for _, e := range v.Embedded {
		c.Embedded = append(c.Embedded, e.Snapshot)
	}
	return c
}

// setEmbedded gives the copy of a record the embedded volumes that its owner has reported.
func (s *State) setEmbedded(host *Volume, reported []Snapshot) {
	if len(reported) == 0 && len(host.Embedded) == 0 {
		return
	}
	before := make(map[string]uint64, len(host.Embedded))
	for _, e := range host.Embedded {
		before[e.Name] = e.Since
	}
	host.Embedded = nil
	var added []string
	for _, x := range reported {
		since, listed := before[x.Name]
		delete(before, x.Name)
		if !listed && s.IsTaken(host.Pool, x.Name) {
			continue
		}
		if !listed {
			since, added = s.Clock, append(added, x.Name)
		}
		host.Embedded = append(host.Embedded, Embedded{x, since})
	}
	for name := range before {
		s.byName.embedded = s.byName.embedded.without(indexEntry{name, host.ID})
	}
	for _, name := range added {
		s.byName.embedded = s.byName.embedded.with(indexEntry{name, host.ID})
	}
}

// checkReplaceable says why a volume cannot give its name to an embedded copy.
func (s *State) checkReplaceable(id ID) error {
	switch v := s.Volumes[id]; {
	case v == nil || !v.Listed() || !v.Sealed:
		return fmt.Errorf("the volume: %w", ErrNotFound)
	case v.User() != "":
		return fmt.Errorf("volume %s: %w by %s", v.FullName(), ErrInUse, v.User())
	}
	return nil
}
