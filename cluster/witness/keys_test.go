package witness

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
)

// TestKeysOfEarlierVersions: they have only the two PEM files, which stay as they wrote them.
func TestKeysOfEarlierVersions(t *testing.T) {
	const golden = "../../api/keys/testdata/folder-1/"
	folder, saved := t.TempDir(), t.TempDir()
	files := map[string]string{"witness.pem": "nodes/web.pem", "authority.pem": "authority.pem"}
	read := func(name string) []byte {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		return text
	}
	_, err := ReadKeys(folder)
	require.ErrorContains(t, err, "delete the folder")
	for name, from := range files {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), read(golden+from), 0o600))
	}
	k, err := ReadKeys(folder)
	require.NoError(t, err)
	require.Equal(t, "web", k.Name)

	withSecret, err := keys.Parse(read(golden + "../ringo-1.keys"))
	require.NoError(t, err)
	require.NoError(t, SaveKeys(saved, withSecret))
	for name, from := range files {
		require.Equal(t, read(golden+from), read(filepath.Join(saved, name)))
	}
	again, err := ReadKeys(saved)
	require.NoError(t, err)
	require.Equal(t, k.Describe(), again.Describe())
	require.Empty(t, again.Users)
}
