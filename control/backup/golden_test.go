package backup

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestGoldenPartialBackup resumes a backup that was interrupted after its first chunk.
func TestGoldenPartialBackup(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/format-1-partial")))
	f, err := Open(t.Context(), dir, Add, nil)
	require.NoError(t, err)
	defer f.Close()
	all, bad, err := f.List()
	require.NoError(t, err)
	require.Empty(t, all)
	require.Empty(t, bad)

	b, err := f.Partial("web")
	require.NoError(t, err)
	require.NotNil(t, b)
	require.EqualValues(t, chunkSize, b.VM.Disks[0].Done)
	w := f.Writer(&b.VM.Disks[0])
	require.NoError(t, w.Write(2*chunkSize, 0, []byte("last")))
	require.NoError(t, w.Finish())
	require.NoError(t, f.Commit(b))
	require.NoError(t, f.Verifier().Verify(t.Context(), b))
	require.Equal(t, "first", string(content(t, f, b, 0, 5)))
	require.Equal(t, "last", string(content(t, f, b, 2*chunkSize, 4)))
}
