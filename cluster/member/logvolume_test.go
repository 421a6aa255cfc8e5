package member

import (
	"bytes"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/ram"
	"ringo/storage/state"
)

// TestKnownFormat: what earlier versions have written is read.
func TestKnownFormat(t *testing.T) {
	golden, err := os.ReadFile("testdata/known1.json")
	require.NoError(t, err)
	golden = bytes.TrimSpace(golden)
	s, err := state.Create(ram.NewBytes(make([]byte, state.MinSize), false))
	require.NoError(t, err)
	x := &logVolume{store: s}
	k := &bootstrap{Cluster: 1<<63 + 1, Name: "office", Members: map[string][]string{"a": {"10.0.0.1", "10.1.0.1"}, "b": nil}}
	require.NoError(t, x.save(k))
	require.Equal(t, string(golden), string(s.Text()), "the format has changed: give it a new version")
	read, err := x.read()
	require.NoError(t, err)
	require.Equal(t, k, read)
	require.NoError(t, s.Save(bytes.Replace(golden, []byte(`"format":1`), []byte(`"format":2`), 1)))
	_, err = x.read()
	require.ErrorContains(t, err, "start a later version")
}
