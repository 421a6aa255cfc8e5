package snapshots

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/snapshot"
)

// A label that came back would let a repeated request delete a second snapshot.
func TestAnOverruledLabelDoesNotComeBack(t *testing.T) {
	renamed, adopted := snapshot.Snapshot{Name: "latest", Made: time.Unix(1, 0)}, snapshot.Snapshot{Name: "monday", Made: time.Unix(2, 0)}
	labels := []label{{Stored: "latest", Made: renamed.Made, Name: "monday", Notes: new("kept")}}
	require.False(t, hasOverruled(applyLabels([]snapshot.Snapshot{renamed}, labels), labels))

	both := applyLabels([]snapshot.Snapshot{renamed, adopted}, labels)
	require.True(t, hasOverruled(both, labels))
	alone := applyLabels([]snapshot.Snapshot{renamed}, labelsFor(both, labels, true))
	require.Equal(t, []labelled{{renamed, "latest", "kept"}}, alone)
}

func TestALabelOutlastsAPoolThatCannotBeRead(t *testing.T) {
	labels := []label{{Stored: "latest", Made: time.Unix(1, 0), Name: "monday"}}
	unreadable := applyLabels([]snapshot.Snapshot{{Name: "latest"}}, labels)
	require.Equal(t, labels, labelsFor(unreadable, labels, true))
	require.Equal(t, labels, labelsFor(nil, labels, false))
	require.Empty(t, labelsFor(nil, labels, true))
}
