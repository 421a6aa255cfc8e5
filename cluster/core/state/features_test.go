package state

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
)

// Release 0.3 need not have rewritten the store of a node, whose own level is then too low.
func TestLevelOfAClusterThatHasRecordedNone(t *testing.T) {
	of02 := FeaturesOf(release.Level02)
	of03 := slices.Concat(of02, FeaturesOf(release.Level03))
	for what, c := range map[string]struct {
		others    []Member
		own, want release.Level
	}{
		"a node of 0.3":         {[]Member{{Features: of03}}, release.Level02, release.Level03},
		"nodes of 0.2 and 0.3":  {[]Member{{Features: of02}, {Features: of03}}, release.Level03, release.Level02},
		"nodes of 0.1 and 0.3":  {[]Member{{}, {Features: of03}}, release.Level01, release.Level01},
		"a witness of 0.3":      {[]Member{{Features: of03, Witness: true}}, release.Level02, release.Level02},
		"all are updated":       {[]Member{{Features: Features()}}, release.Level02, release.Level02},
		"a new node, and 0.3":   {[]Member{{Features: of03}}, release.Newest, release.Level03},
		"a node that starts up": {[]Member{{}}, release.Level03, release.Level03},
	} {
		s := &State{Members: map[string]*Member{"self": {ID: 1, Features: Features()}}}
		for i, m := range c.others {
			m.ID = uint64(i + 2)
			s.Members[string(rune('a'+i))] = &m
		}
		require.Equal(t, c.want, s.LevelFor(c.own), what)
	}
}
