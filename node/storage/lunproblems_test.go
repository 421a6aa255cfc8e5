package storage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/advice"
	"ringo/api/errcode/remedy"
	"ringo/storage/catalog"
)

func TestOnlyLUNIsNotToBeFailed(t *testing.T) {
	l := &catalog.LUN{ID: 1, Name: "nas/1", Pool: "shared"}
	s := &catalog.State{LUNs: map[catalog.ID]*catalog.LUN{1: l, 2: {ID: 2, Name: "array/1", Pool: "other"}}}
	require.Equal(t, remedy.CheckOrReplaceDisk, stepForSlow(s, l).remedy)
	s.LUNs[2].Pool = l.Pool
	require.Equal(t, remedy.FailAndReplaceDisk, stepForSlow(s, l).remedy)
}

func TestAnOutageIsNoReasonToReplaceADisk(t *testing.T) {
	for node, want := range map[string]string{
		"node1":           "^if node node1 is down, .*; otherwise replace it",
		"":                "^if its array .*; otherwise replace it",
		catalog.LocalNode: "^; replace it",
	} {
		next := stepForLost(&catalog.LUN{Pool: "shared", Node: node})
		require.Regexp(t, want+".* pool rebuild shared$", next.remark+"; "+advice.For(next.remedy.For("shared")))
	}
}
