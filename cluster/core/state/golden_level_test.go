package state

import (
	"bytes"
	_ "embed"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
)

// Release 0.4 wrote the files, which never change. A test applied the entries to the state of snapshot-3, one on each
// line, and then encoded the state. They add the node d, finalize the upgrade, turn HA on for two running VMs,
// suspend and resume HA, and give the VM erp a secondary.
var (
	//go:embed testdata/snapshot-3
	goldenBeforeLevels []byte
	//go:embed testdata/entries-6a4c0055
	goldenEntries04 []byte
	//go:embed testdata/snapshot-6a4c0055
	goldenSnapshot04 []byte
)

func TestLogOfRelease6a4c0055GivesItsSnapshot(t *testing.T) {
	s, err := Decode(goldenBeforeLevels)
	require.NoError(t, err)
	for line := range bytes.Lines(goldenEntries04) {
		entry := bytes.TrimSuffix(line, []byte("\n"))
		c, err := DecodeChange(entry)
		require.NoError(t, err)
		require.Equal(t, string(entry), string(c.Encode()))
		s.AddToSum(entry)
		_, err = s.Apply(c, 1)
		require.NoError(t, err, "%s", entry)
	}
	require.Equal(t, string(goldenSnapshot04), string(s.Encode()), "members of both versions reach the same state")
}

func TestSnapshotOfRelease6a4c0055GoesOn(t *testing.T) {
	s, err := Decode(goldenSnapshot04)
	require.NoError(t, err)
	require.Equal(t, string(goldenSnapshot04), string(s.Encode()), "no field is lost")
	require.Equal(t, release.Level04, s.LevelFor(release.Newest))
	require.Empty(t, s.Lacking("0.4"))
	require.Equal(t, Suspension{Serial: 3}, s.Suspension)
	require.Equal(t, []uint64{77}, s.Receipts)
	require.True(t, s.Members["d"].Nests())
	require.True(t, s.VMs["lab"].Nested)

	erp := s.VMs["erp"]
	secondary := erp.SecondaryOn("d")
	require.Equal(t, "a", erp.Owner)
	require.True(t, secondary.Protected)
	_, err = s.Apply(&Change{Secondary: &SecondaryChange{Op: Promote, VM: "erp", Epoch: erp.Epoch, ID: secondary.ID}}, 1)
	require.NoError(t, err)
	require.Equal(t, "d", erp.Owner)
	require.EqualValues(t, release.Level04, s.Encode()[0], "the format stays until the next finalization")
}
