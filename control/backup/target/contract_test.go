package target_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
)

func open(t *testing.T, c target.Config) target.Store {
	s, err := target.Open(c)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		targettest.Contract(t, targettest.NewMemory(), 10)
		m := targettest.NewMemory()
		m.LockTime = time.Hour
		targettest.LockContract(t, m, m.Hide)
	})
}

func TestDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	s := target.Directory(dir)
	targettest.Contract(t, s, 10)
	require.NoError(t, os.RemoveAll(dir))
	require.Error(t, s.Put(t.Context(), "a/b", []byte("x"), target.PutOptions{}), "its file system may be unmounted")
	require.NoDirExists(t, dir)
}
