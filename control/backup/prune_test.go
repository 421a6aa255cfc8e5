package backup

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// withPartial returns a folder's files with a complete backup and a partial one, which share no chunk.
func withPartial(t *testing.T) (m *memory, complete, partial *Backup) {
	m = newMemory(nil)
	f := newFolder("", m)
	complete, err := add(f, 0, pageSpan+chunkSize, nil, change{0, 0, []byte("complete")})
	require.NoError(t, err)
	partial, err = add(f, 1, chunkSize, nil, change{0, 0, []byte("partial")})
	require.NoError(t, err)
	delete(m.now, fileOf(partial.ID))
	require.NoError(t, f.SavePartial(partial))
	return m, complete, partial
}

func TestPruneRemovesNothingThatItCouldNotRead(t *testing.T) {
	before, _, _ := withPartial(t)
	whole := newMemory(before.now)
	_, err := newFolder("", whole).Prune(t.Context(), nil)
	require.NoError(t, err)
	for n := 1; n <= whole.count; n++ {
		m := newMemory(before.now)
		m.fail, m.once = n, true
		_, err := newFolder("", m).Prune(t.Context(), nil)
		require.ErrorIs(t, err, errInjected, "operation %d", n)
		require.Equal(t, before.now, m.now, "operation %d", n)
	}
}

func TestPruneWithADamagedIndex(t *testing.T) {
	m, complete, partial := withPartial(t)
	f := newFolder("", m)
	delete(m.now, partial.VM.Disks[0].Index[0].path())
	_, err := f.Prune(t.Context(), nil)
	require.NoError(t, err, "a partial backup is given up")
	require.NotContains(t, m.now, chunkOf("partial").path())

	m.now[complete.VM.Disks[0].Index[0].path()] = []byte("noise")
	_, err = f.Prune(t.Context(), nil)
	require.ErrorIs(t, err, ErrDamaged)
	require.Contains(t, m.now, chunkOf("complete").path(), "the index may be repaired")
}

func TestPruneRemovesOnlyItsOwnFiles(t *testing.T) {
	m, _, _ := withPartial(t)
	m.now["chunks/ab/notes.txt"], m.now["backups/web/notes.txt"] = nil, nil
	want := maps.Clone(m.now)
	m.now[chunkOf("complete").path()+".x"+tempSuffix], m.now["backups/web/partial.x"+tempSuffix] = nil, nil
	_, err := newFolder("", m).Prune(t.Context(), nil)
	require.NoError(t, err)
	require.Equal(t, want, m.now)
}

func TestPruneIgnoresTheFilesOfFileManagers(t *testing.T) {
	dir := t.TempDir()
	f, err := Open(t.Context(), dir, Add, nil)
	require.NoError(t, err)
	defer f.Close()
	_, err = f.Prune(t.Context(), nil)
	require.NoError(t, err, "the folder is empty")
	_, err = add(f, 0, chunkSize, nil)
	require.NoError(t, err)
	for _, name := range []string{"Thumbs.db", "Desktop.ini", ".DS_Store"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, backupsDir, name), nil, 0o600))
	}
	_, err = f.Prune(t.Context(), nil)
	require.NoError(t, err)
}

func TestEmptyChunkIsMissing(t *testing.T) {
	m, complete, _ := withPartial(t)
	m.now[chunkOf("complete").path()] = nil
	require.ErrorIs(t, newFolder("", m).Check(t.Context(), complete), ErrDamaged)
}

func TestChunkIsStoredOnce(t *testing.T) {
	m, _, _ := withPartial(t)
	b, err := add(newFolder("", m), 2, chunkSize, nil, change{0, 0, []byte("complete")})
	require.NoError(t, err)
	require.Zero(t, b.VM.Disks[0].Stored)
}

func TestVMsOfOneNameAreKeptSeparately(t *testing.T) {
	all := []*Backup{{ID: "old", VM: &VM{UUID: "a"}}, {ID: "new", VM: &VM{UUID: "b"}}}
	require.Empty(t, Retention{Last: 1}.Expired(all, someDay.Location()))
}

// Prune reads no data, and goes by Check.
func TestCheckKnowsWhatVerifyHasFound(t *testing.T) {
	m, complete, _ := withPartial(t)
	f := newFolder("", m)
	m.now[chunkOf("complete").path()] = []byte("noise")
	require.NoError(t, f.Check(t.Context(), complete))
	require.ErrorIs(t, f.Verifier().Verify(t.Context(), complete), ErrDamaged)
	require.ErrorIs(t, f.Check(t.Context(), complete), ErrDamaged)
}
