package repository

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
)

func (b *bed) notesOf(id string) string {
	b.Helper()
	found, err := b.repo.Find(b.Context(), id)
	require.NoError(b, err)
	return found.Notes
}

func (b *bed) notesObjects() []string {
	return slices.DeleteFunc(b.store.Names(backupsDir), func(name string) bool { return !strings.HasSuffix(name, notesSuffix) })
}

func TestNotesChangeWhileAllObjectsAreLocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t, regionSize)
		b.store.SetDefaultRetention(time.Hour)
		e := b.engine()
		e.Notes = "first"
		made, err := e.Run(t.Context())
		require.NoError(t, err)
		time.Sleep(time.Second)
		other := b.run()
		require.Equal(t, "first", b.notesOf(made.ID))
		for _, text := range []string{"zebra", "", "ant", "zwei\nZeilen"} {
			require.NoError(t, b.repo.SetNotes(t.Context(), made.ID, text))
			require.Equal(t, text, b.notesOf(made.ID))
		}
		require.Empty(t, b.notesOf(other.ID))
		require.Len(t, b.notesObjects(), 4)
		require.ErrorContains(t, b.repo.SetNotes(t.Context(), made.ID, "\x1b"), "notes: found")
		require.ErrorIs(t, b.repo.SetNotes(t.Context(), made.ID+"0", "x"), backup.ErrNotFound)

		time.Sleep(2 * time.Hour)
		b.prune(PruneOptions{})
		require.Len(t, b.notesObjects(), 1)
		require.Equal(t, "zwei\nZeilen", b.notesOf(made.ID))
		require.Equal(t, []string{made.ID}, b.prune(keepLast(1)).Removed)
		require.Empty(t, b.notesObjects())
	})
}

func TestDamagedNotesDoNotHarmTheirBackup(t *testing.T) {
	b := newBed(t, regionSize)
	made := b.run()
	require.NoError(t, b.repo.SetNotes(t.Context(), made.ID, "a secret"))
	b.store.Damage(b.notesObjects()[0], func(data []byte) []byte {
		require.NotContains(t, string(data), "secret")
		return append(data, make([]byte, 1<<20)...)
	})
	require.Equal(t, backup.UnreadableNotes, b.notesOf(made.ID))
	require.Empty(t, b.prune(keepLast(1)).Damaged)
	require.Equal(t, []string{made.ID}, b.restoreAll())
	require.NoError(t, b.repo.SetNotes(t.Context(), made.ID, "again"))
	require.Equal(t, "again", b.notesOf(made.ID))
	require.Len(t, b.notesObjects(), 1)
}
