package state

import (
	"bytes"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestGoldenLog replays log entries, one on each line, and compares the result with the snapshot that the
// release took after them. Each format continues the one before.
func TestGoldenLog(t *testing.T) {
	s := New(Member{Name: "a"})
	for _, format := range []string{"1", "2", "3"} {
		entries, err := os.ReadFile("testdata/entries-" + format)
		require.NoError(t, err)
		for line := range bytes.Lines(entries) {
			entry := bytes.TrimSuffix(line, []byte("\n"))
			c, err := DecodeChange(entry)
			require.NoError(t, err)
			require.Equal(t, string(entry), string(c.Encode()))
			s.AddToSum(entry)
			_, err = s.Apply(c, 1)
			require.NoError(t, err, "%s", entry)
		}
		snapshot, err := os.ReadFile("testdata/snapshot-" + format)
		require.NoError(t, err)
		require.Equal(t, string(snapshot), string(s.Encode()), "members of both versions reach the same state")
		decoded, err := Decode(snapshot)
		require.NoError(t, err)
		require.Equal(t, string(snapshot), string(decoded.Encode()), "no field is lost")
		if format != "3" {
			require.Equal(t, "variables", string(s.VMs["web"].NVRAM.Content))
		}
	}
	require.Equal(t, "b", s.VMs["web"].Owner)
	require.EqualValues(t, 4, s.VMs["web"].NVRAM.Volume)
	require.Equal(t, 2, s.Storage.Pools["p"].Copies)
}
