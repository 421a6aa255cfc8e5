package store

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/storage/block"
	"ringo/storage/ram"
	"ringo/storage/state"
)

// Neither a wipe nor an installation erases the log area of earlier settings.
func TestNewSettingsHaveNoEarlierLog(t *testing.T) {
	const size = 16 << 20
	open := func(t *testing.T, d block.Disk) *state.Copy {
		c, err := state.OpenCopy(d)
		require.NoError(t, err)
		return c
	}
	for name, use := range map[string]func(*testing.T, block.Disk) error{
		"one disk": func(_ *testing.T, d block.Disk) error {
			_, _, err := openOrCreate(d)
			return err
		},
		"a mirror": func(t *testing.T, d block.Disk) error {
			var archive bytes.Buffer
			require.NoError(t, bundle.Make(&archive, []byte("node: {name: a}"), nil))
			b, err := bundle.Parse(archive.Bytes())
			require.NoError(t, err)
			return CreateMirror(b, d)
		},
		"a replacement": func(t *testing.T, d block.Disk) error {
			m := state.NewMirror([]*state.Copy{open(t, ram.NewBytes(make([]byte, size), false))}, MirrorCopies)
			require.NoError(t, m.Save([]byte("settings")))
			return m.Join(open(t, d))
		},
	} {
		t.Run(name, func(t *testing.T) {
			content, entry := make([]byte, size), []byte("of another node.")
			d := ram.NewBytes(content, false)
			old, err := state.Create(d)
			require.NoError(t, err)
			require.NoError(t, old.WriteLog(bytes.Repeat(entry, int(old.LogSize())/len(entry)), 0))
			clear(content[:1<<20])
			require.NoError(t, use(t, d))
			require.False(t, bytes.Contains(content, entry))
		})
	}
}
