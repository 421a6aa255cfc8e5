package replicated

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// A node of release 0.3 wrote the file, which never changes.
func TestTablesOfRelease51955e2cOpen(t *testing.T) {
	text, err := os.ReadFile("testdata/tables-51955e2c.json")
	require.NoError(t, err)
	require.Equal(t, "3806942075bef3ad2a1cafd69c9b2efb9f3823cfa775c34d21c7f2ac5a944cfa", fmt.Sprintf("%x", sha256.Sum256(text)))
	synctest.Test(t, func(t *testing.T) { // the file's times come from this fake clock
		disk := new(machine)
		for range 2 { // the second time from what this version has stored
			tables, err := Open(Config{Node: "a", Storage: disk, Members: func() []string { return nil }}, text)
			require.NoError(t, err)
			for table, names := range map[string][]string{
				"secret": {"far", "smtp"}, "silence": {"pudggrrd"}, "alert": {"node:a", "node:a/ops"}, "replica": {"db"}, "replica-status": {"db"},
			} {
				require.Equal(t, names, slices.Sorted(maps.Keys(tables.Table(table).All())), table)
			}
			secret, _ := Decode[struct{ Value string }](tables.Table("secret"), "smtp")
			require.Equal(t, "hunter2", secret.Value)

			tables.Receive(Exchange{Entries: []Entry{{Table: "secret", Name: "gone", Value: []byte("x"), Stamp: 946684805600, Node: "b"}}})
			_, back := tables.Table("secret").Get("gone")
			require.False(t, back, "its deletion is newer")

			_, err = tables.Table("other").Set(t.Context(), "x", nil)
			require.NoError(t, err)
			text = disk.saved
		}
	})
}
