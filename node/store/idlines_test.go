package store

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"
	"pgregory.net/rapid"

	"ringo/internal/vmid"
)

func TestIDLinesDoNotDependOnEarlierIDs(t *testing.T) {
	const step = 512
	names := rapid.SampledFrom([]string{"a", "b", "c", "web", "true"})
	identities := rapid.SampledFrom([]vmid.Identity{"", "id=1", "id=2 former=\"x\""})
	rapid.Check(t, func(t *rapid.T) {
		var l idLines
		for range 10 {
			ids := Identities(rapid.MapOfN(names, identities, 1, -1).Draw(t, "ids"))
			got := l.appendTo(nil, ids, step)
			require.Equal(t, new(idLines).appendTo(nil, ids, step), got)
			require.Len(t, got, len("ids:\n")+step, "what follows stays in place")
			var back struct{ IDs Identities }
			require.NoError(t, yaml.Load(got, &back))
			require.Equal(t, ids, back.IDs)
		}
	})
}
