package keys

import (
	"crypto/x509"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func updateFor(t *testing.T, f *Folder, n *Node) v1.KeyUpdate {
	t.Helper()
	u, err := f.Update(n.Describe())
	require.NoError(t, err)
	return u
}

func chainOf(t *testing.T, n *Node) []*x509.Certificate {
	t.Helper()
	c, err := n.Certificate()
	require.NoError(t, err)
	return []*x509.Certificate{c.Leaf, n.Pair.Certificate}
}

func copyOf(t *testing.T, from string) *Folder {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "keys")
	require.NoError(t, os.CopyFS(dir, os.DirFS(from)))
	f, err := Open(dir)
	require.NoError(t, err)
	return f
}

// requireAccess checks that a client with a folder and a node accept each other.
func requireAccess(t *testing.T, dir string, n *Node, when string) {
	t.Helper()
	c, err := ReadCredentials(dir)
	require.NoError(t, err, when)
	require.True(t, c.HasAuthority(n.Authority), when)
	require.NoError(t, c.CheckRevoked(chainOf(t, n)), when)
	accepted := false
	for _, u := range c.Users {
		_, err := u.Certificate.Verify(x509.VerifyOptions{Roots: n.Trust().Pool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
		accepted = accepted || err == nil
	}
	require.True(t, accepted, when)
}

// TestEachStepSurvivesACrash puts each file back as it was before a step, as if it had not been written.
func TestEachStepSurvivesACrash(t *testing.T) {
	f := golden(t)
	n, _ := booted(t, f)
	installation := n.Installation()
	for _, step := range []func() error{f.BeginAuthority, f.Advance, f.Advance, f.Advance, func() error { return f.BeginNodes([]string{"web"}) }, f.Advance, f.Advance} {
		before := copyOf(t, f.Path)
		require.NoError(t, step())
		for _, name := range []string{AuthorityFile, UserFile, signerFile, usersFile, nodeFileName("web")} {
			when, crashed := string(f.Progress().Step)+" without "+name, copyOf(t, f.Path)
			text, err := os.ReadFile(before.file(name))
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(crashed.file(name), text, 0o600))
			requireAccess(t, crashed.Path, n, when)
			crashed, err = Open(crashed.Path)
			require.NoError(t, err, when)
			require.NoError(t, crashed.Publish(), when)
			next, err := n.Accept(updateFor(t, crashed, n))
			require.NoError(t, err, when)
			requireAccess(t, crashed.Path, next, when)
			require.Equal(t, f.secret, next.Secret, when)
		}
		next, err := n.Accept(updateFor(t, f, n))
		require.NoError(t, err)
		require.NoError(t, n.VerifyNode("web", chainOf(t, next)))
		require.NoError(t, next.VerifyNode("web", chainOf(t, n)))
		n = next

		// As a version that knows no rotation.json reads the folder.
		earlier := copyOf(t, f.Path)
		require.NoError(t, os.Remove(earlier.file(rotationName)))
		bundled, _ := booted(t, earlier)
		require.Equal(t, []any{n.Secret, n.Pair.Certificate.Raw, installation}, []any{bundled.Secret, bundled.Pair.Certificate.Raw, bundled.Installation()})
	}
	require.Equal(t, Progress{Generation: 5}, f.Progress())
	require.NoError(t, filepath.WalkDir(f.Path, func(name string, e fs.DirEntry, err error) error {
		info, _ := e.Info()
		if !e.IsDir() && e.Name() != AuthorityFile && e.Name() != revokedFile {
			require.Zero(t, info.Mode()&0o077, name)
		}
		return err
	}))
}

func TestUpdatesThatAreRefused(t *testing.T) {
	f := golden(t)
	web, _ := booted(t, f)
	other, err := f.Node("other")
	require.NoError(t, err)
	first := updateFor(t, f, web)
	stale := copyOf(t, f.Path)
	require.NoError(t, f.BeginNodes([]string{"web"}))
	require.ErrorIs(t, f.BeginAuthority(), ErrUnfinished)
	stale.Path = f.Path
	require.ErrorContains(t, stale.BeginAuthority(), "another ringoctl")
	web, err = web.Accept(updateFor(t, f, web))
	require.NoError(t, err)

	altered := updateFor(t, f, web)
	altered.Keys = strings.Replace(altered.Keys, `"generation": 1`, `"generation": 2`, 1)
	byNode, err := signUpdate(web, []*Pair{web.Pair})
	require.NoError(t, err)
	for want, u := range map[string]v1.KeyUpdate{
		"not signed by a CA":         altered,
		"not signed":                 byNode,
		"of generation 0":            first,
		"for other, and this is web": updateFor(t, f, other),
		"found a secret of 0 bytes":  updateFor(t, f, web.ForWitness()),
		"a CA that this node trusts": {Keys: first.Keys, Signatures: []string{"?"}},
	} {
		_, err := web.Accept(u)
		require.ErrorContains(t, err, want)
	}
	_, err = web.ForWitness().Accept(updateFor(t, f, web))
	require.ErrorContains(t, err, "a witness has none")
}

// TestRotatedFormat reads a folder that has retired a CA, revoked a certificate, and is in StepSwitch.
func TestRotatedFormat(t *testing.T) {
	f := copyOf(t, "testdata/folder-2")
	want, err := os.ReadFile("testdata/ringo-2.keys")
	require.NoError(t, err)
	n, text := booted(t, f)
	require.Equal(t, string(want), string(text))
	require.Equal(t, Progress{Generation: 7, Step: StepSwitch}, f.Progress())
	require.Equal(t, []int{2, 1, 2, 3}, []int{len(n.Trust().Authorities), len(n.Trust().Revoked), len(n.secrets()), len(f.allSigners())})
	first, _ := booted(t, golden(t))
	require.Equal(t, first.Installation(), n.Installation())
	_, err = first.Accept(updateFor(t, f, first))
	require.NoError(t, err, "it has missed all rotations")

	for text, want := range map[string]string{`{"format": 3}`: "take a later ringoctl", `{"format": 1}`: "incomplete", `{`: rotationName} {
		require.NoError(t, f.write(rotationName, []byte(text), 0o600))
		_, err = Open(f.Path)
		require.ErrorContains(t, err, want)
	}
}

func TestExpiring(t *testing.T) {
	n, _ := booted(t, golden(t))
	end := n.Pair.Certificate.NotAfter
	require.Empty(t, n.Expiring(end.Add(-ExpiryWarning-time.Hour)))
	require.Contains(t, n.Expiring(end.Add(-time.Hour))[1].Text, "replace it before with: ringoctl key rotate web")
	require.Contains(t, n.Expiring(end.Add(time.Hour))[1].Text, "has expired")
}
