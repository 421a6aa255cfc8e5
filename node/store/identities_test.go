package store

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"
	"pgregory.net/rapid"

	"ringo/internal/vmid"
)

func TestIdentitiesBehaveLikeAMap(t *testing.T) {
	const step = 512
	names := rapid.SampledFrom([]string{"a", "b", "c", "web", "true"})
	identities := rapid.SampledFrom([]vmid.Identity{"", "id=1", "id=2 former=\"x\""})
	rapid.Check(t, func(t *rapid.T) {
		var ids Identities
		want := map[string]vmid.Identity{}
		for range 10 {
			name, x := names.Draw(t, "name"), identities.Draw(t, "identity")
			earlier := ids
			ids = ids.Clone()
			ids.Set(name, x)
			require.Equal(t, want, maps.Collect(earlier.All()), "a change of the clone leaves the original alone")

			want[name] = x
			if x == "" {
				delete(want, name)
			}
			require.Equal(t, want, maps.Collect(ids.All()))
			require.Equal(t, x, ids.Get(name))
			if len(want) == 0 {
				continue
			}
			text := ids.appendTo(nil, step)
			require.Len(t, text, len("ids:\n")+step, "what follows stays in place")
			var back struct{ IDs Identities }
			require.NoError(t, yaml.Load(text, &back))
			require.Equal(t, want, maps.Collect(back.IDs.All()))
		}
	})
}
