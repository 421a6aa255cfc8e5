package replica

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"ringo/api/bundle"
)

// NameNetworks reports whether a replica maps to a network by one of the keys of present.
func (m *Manager) NameNetworks(present map[string]string) bool {
	return slices.ContainsFunc(m.all(), func(d *definition) bool { return !maps.Equal(d.Networks, renamedTargets(d.Networks, present)) })
}

// RenameNetworks has the replicas map to the present names of this installation's networks.
func (m *Manager) RenameNetworks(ctx context.Context, present map[string]string) (failed error) {
	for _, d := range m.all() {
		next := *d
		next.Networks = renamedTargets(d.Networks, present)
		if !maps.Equal(d.Networks, next.Networks) {
			_, err := m.definitions.Set(ctx, d.Name, encoded(next))
			failed = errors.Join(failed, err)
			m.env.Events.Changed("replicas")
		}
	}
	return failed
}

func renamedTargets(mapped, present map[string]string) map[string]string {
	renamed := maps.Clone(mapped)
	for from, to := range renamed {
		renamed[from] = cmp.Or(present[to], to)
	}
	return renamed
}

// followRenames returns a replica's map for the names that the networks have now. Here those are in b. sourceNames has
// all names of each network that was renamed at the source, and a key for one of them counts for the others.
func followRenames(mapped map[string]string, b *bundle.Bundle, sourceNames [][]string) map[string]string {
	all := map[string]string{}
	for from, to := range mapped {
		all[from] = b.PresentNetworkName(to)
	}
	for _, names := range sourceNames {
		known := slices.IndexFunc(names, func(name string) bool { return name != "" && mapped[name] != "" })
		for _, name := range names {
			if known >= 0 && name != "" {
				all[name] = cmp.Or(all[name], all[names[known]])
			}
		}
	}
	return all
}
