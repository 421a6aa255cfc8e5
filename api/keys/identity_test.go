package keys

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// booted is what a node reads from a bundle that is made now.
func booted(t *testing.T, f *Folder) (*Node, []byte) {
	t.Helper()
	f, err := Open(f.Path)
	require.NoError(t, err)
	n, err := f.Node("web")
	require.NoError(t, err)
	text, err := n.Encode()
	require.NoError(t, err)
	n, err = Parse(text)
	require.NoError(t, err)
	return n, text
}

func certificateIn(t *testing.T, dir string) *x509.Certificate {
	t.Helper()
	p, err := (&Folder{Path: dir}).readPair(UserFile)
	require.NoError(t, err)
	return p.Certificate
}

// golden is a copy of a folder that a version without the users' IDs has written.
func golden(t *testing.T) *Folder {
	dir := filepath.Join(t.TempDir(), "keys")
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/folder-1")))
	f, err := Open(dir)
	require.NoError(t, err)
	return f
}

func TestFormat1(t *testing.T) {
	f := golden(t)
	want, err := os.ReadFile("testdata/ringo-1.keys")
	require.NoError(t, err)
	n, text := booted(t, f)
	require.Equal(t, string(want), string(text))
	require.True(t, CheckPassword("oghx5-w32xq-gajmw-grg3s", n.User("ann").Password))

	_, err = f.AddUser("new", v1.RoleView)
	require.NoError(t, err)
	n, text = booted(t, f)
	require.True(t, n.User("ann").Owns(certificateIn(t, f.Path)))
	require.False(t, n.User("vic").Owns(certificateIn(t, f.Path)))

	// As nodes without the users' IDs read it.
	var file struct {
		Version                       int
		Node, Authority, Pair, Secret string
		Users                         []struct{ Name, Role, Password string }
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	require.NoError(t, d.Decode(&file))
	require.Len(t, file.Users, 3)

	_, err = Parse(text[:len(text)-3])
	require.ErrorIs(t, err, ErrFile)
}

func TestUserWhoIsAddedAgain(t *testing.T) {
	f := golden(t)
	for range 2 { // without an ID, and with one
		before, _ := booted(t, f)
		old, fresh := t.TempDir(), t.TempDir()
		require.NoError(t, f.WriteUser("ann", old))
		require.True(t, before.User("ann").Owns(certificateIn(t, old)))
		token := before.NewToken(before.User("ann"), v1.RoleView, time.Now().Add(time.Hour))

		require.NoError(t, f.RemoveUser("ann"))
		_, err := f.AddUser("ann", v1.RoleAdminister)
		require.NoError(t, err)
		require.NoError(t, f.WriteUser("ann", fresh))
		_, err = f.NewPassword("ann")
		require.NoError(t, err)
		after, _ := booted(t, f)
		require.False(t, after.User("ann").Owns(certificateIn(t, old)))
		require.True(t, after.User("ann").Owns(certificateIn(t, fresh)))
		_, _, _, err = after.CheckToken(token, time.Now())
		require.ErrorIs(t, err, ErrToken)
		for _, n := range []*Node{before, after} {
			require.True(t, n.User("ann").Owns(certificateIn(t, f.Path)), "the PC with the authority is not locked out")
		}
	}
}
