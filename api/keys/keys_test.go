package keys

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// installation has a user ann who may operate.
func installation(t *testing.T) (f *Folder, password string) {
	t.Helper()
	f, err := Create(filepath.Join(t.TempDir(), "ringo"))
	require.NoError(t, err)
	password, err = f.AddUser("ann", v1.RoleOperate)
	require.NoError(t, err)
	return f, password
}

func TestPasswords(t *testing.T) {
	password, kept := NewPassword()
	require.Regexp(t, `^([a-z2-7]{5}-){3}[a-z2-7]{5}$`, password)
	require.True(t, CheckPassword(password, kept))
	require.False(t, CheckPassword(password+"x", kept))
	require.NotContains(t, kept, password)
	_, again := NewPassword()
	require.NotEqual(t, kept, again)
	for _, broken := range []string{
		"", "$$$", "pbkdf2-sha256$0$" + strings.SplitN(kept, "$", 3)[2], "md5" + strings.TrimPrefix(kept, passwordForm),
		strings.Replace(kept, "$10000$", "$99999999999$", 1), kept[:len(kept)-4],
	} {
		require.False(t, CheckPassword(password, broken), broken)
	}
}

func TestNames(t *testing.T) {
	for _, good := range []string{"a", "web-1.example", "a_b", strings.Repeat("x", 63)} {
		require.NoError(t, CheckName(good), good)
	}
	for _, bad := range []string{"", ".", "..", "a..b", "a.", "-a", "a/b", "a\n", "\x1b[m", "ä", strings.Repeat("x", 64)} {
		require.Error(t, CheckName(bad), bad)
	}
}

func TestRoles(t *testing.T) {
	require.True(t, Allows(v1.RoleAdminister, v1.RoleView))
	require.True(t, Allows(v1.RoleOperate, v1.RoleOperate))
	require.False(t, Allows(v1.RoleView, v1.RoleOperate))
	require.False(t, Allows("", v1.RoleView))
	require.False(t, Allows("root", v1.RoleView))
}

func TestFolder(t *testing.T) {
	f, password := installation(t)
	_, err := Create(f.Path)
	require.ErrorIs(t, err, ErrThere)
	_, err = f.AddUser("ann", v1.RoleView)
	require.ErrorIs(t, err, ErrUserThere)
	_, err = f.AddUser("bob", "root")
	require.ErrorContains(t, err, `"administer"`)

	again, err := Open(f.Path)
	require.NoError(t, err)
	require.True(t, CheckPassword(password, again.Users()[0].Password))
	first, err := f.Node("web")
	require.NoError(t, err)
	second, err := again.Node("web")
	require.NoError(t, err)
	a, err := first.Encode()
	require.NoError(t, err)
	b, err := second.Encode()
	require.NoError(t, err)
	require.Equal(t, a, b, "a node has the same keys each time")

	require.NoError(t, again.WriteUser("ann", again.Path))
	require.ErrorIs(t, again.WriteUser("bob", t.TempDir()), ErrNoUser)
	require.NoError(t, again.RemoveUser("ann"))
	require.ErrorIs(t, again.RemoveUser("ann"), ErrNoUser)
	_, err = Open(t.TempDir())
	require.ErrorIs(t, err, ErrNone)
}

func TestSecretsAreForTheirOwner(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("its files have no modes")
	}
	f, _ := installation(t)
	require.NoError(t, f.WriteUser("ann", f.Path))
	_, err := f.Node("web")
	require.NoError(t, err)
	require.NoError(t, filepath.WalkDir(f.Path, func(path string, d os.DirEntry, err error) error {
		require.NoError(t, err)
		info, err := d.Info()
		require.NoError(t, err)
		if d.Name() != AuthorityFile {
			require.Zero(t, info.Mode().Perm()&0o077, path)
		}
		return nil
	}))
}

func TestNodeFile(t *testing.T) {
	f, _ := installation(t)
	n, err := f.Node("web")
	require.NoError(t, err)
	text, err := n.Encode()
	require.NoError(t, err)
	back, err := Parse(text)
	require.NoError(t, err)
	require.Equal(t, n.Users, back.Users)
	require.Equal(t, "web", back.Name)
	require.Equal(t, n.Pair.Certificate.Raw, back.Pair.Certificate.Raw)

	other, _ := installation(t)
	for what, change := range map[string]func(*Node){
		"another authority": func(n *Node) { n.Authority = other.signer.Certificate },
		"another key":       func(n *Node) { n.Pair = &Pair{n.Pair.Certificate, other.signer.Key} },
		"a short secret":    func(n *Node) { n.Secret = n.Secret[1:] },
		"a user twice":      func(n *Node) { n.Users = append(n.Users, n.Users[0]) },
		"a broken password": func(n *Node) { n.Users = []User{{Name: "x", Role: v1.RoleView, Password: "x"}} },
		"a broken name":     func(n *Node) { n.Name = "a/b" },
	} {
		c := *n
		change(&c)
		text, err := c.Encode()
		require.NoError(t, err)
		_, err = Parse(text)
		require.ErrorIs(t, err, ErrFile, what)
	}
	for _, bad := range []string{"", "{}", string(text[:len(text)-9]), strings.Replace(string(text), `"version": 1`, `"version": 2`, 1)} {
		_, err = Parse([]byte(bad))
		require.ErrorIs(t, err, ErrFile)
	}
}

func TestTokens(t *testing.T) {
	f, _ := installation(t)
	n, err := f.Node("web")
	require.NoError(t, err)
	ann, now := n.User("ann"), time.Now()
	token := n.NewToken(ann, v1.RoleView, now.Add(time.Hour))
	u, role, _, err := n.CheckToken(token, now)
	require.NoError(t, err)
	require.Equal(t, "ann", u.Name)
	require.Equal(t, v1.RoleView, role)

	_, _, _, err = n.CheckToken(token, now.Add(2*time.Hour))
	require.ErrorIs(t, err, ErrToken, "it has ended")
	for i := range len(token) {
		broken := []byte(token)
		broken[i] ^= 1
		_, _, _, err = n.CheckToken(string(broken), now)
		require.ErrorIs(t, err, ErrToken, "changed at %d", i)
	}
	_, role, _, err = n.CheckToken(n.NewToken(ann, v1.RoleAdminister, now.Add(time.Hour)), now)
	require.NoError(t, err)
	require.Equal(t, v1.RoleOperate, role, "never more than the user has")

	_, err = f.NewPassword("ann")
	require.NoError(t, err)
	n, err = f.Node("web")
	require.NoError(t, err)
	_, _, _, err = n.CheckToken(token, now)
	require.ErrorIs(t, err, ErrToken, "a new password makes it void")
}

func FuzzCheckToken(f *testing.F) {
	secret := make([]byte, secretSize)
	n := &Node{Secret: secret, Users: []User{{Name: "ann", Role: v1.RoleView}}}
	f.Add(n.NewToken(&n.Users[0], v1.RoleView, time.Now().Add(time.Hour)))
	f.Add("ringo_")
	other := &Node{Secret: make([]byte, secretSize), Directory: n.Directory}
	other.Secret[0] = 1
	f.Fuzz(func(t *testing.T, token string) {
		_, _, _, err := other.CheckToken(token, time.Now())
		require.ErrorIs(t, err, ErrToken, "nobody here knows the other secret")
	})
}

// TestANodeSignsForItselfOnly shows what a stolen node's key is good for.
func TestANodeSignsForItselfOnly(t *testing.T) {
	f, _ := installation(t)
	n, err := f.Node("web")
	require.NoError(t, err)
	roots, between := x509.NewCertPool(), x509.NewCertPool()
	roots.AddCert(n.Authority)
	between.AddCert(n.Pair.Certificate)
	verify := func(c *x509.Certificate, name string, usage x509.ExtKeyUsage) error {
		p, err := Sign(n.Pair, c)
		require.NoError(t, err)
		_, err = p.Certificate.Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, DNSName: name, KeyUsages: []x509.ExtKeyUsage{usage}})
		return err
	}
	own := func(names ...string) *x509.Certificate {
		return &x509.Certificate{DNSNames: names, IPAddresses: []net.IP{{10, 0, 0, 1}}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	}
	require.NoError(t, verify(own("web"), "web", x509.ExtKeyUsageServerAuth))
	require.NoError(t, verify(own("web"), "10.0.0.1", x509.ExtKeyUsageServerAuth))
	require.Error(t, verify(own("web"), "db", x509.ExtKeyUsageServerAuth))
	require.Error(t, verify(own("web", "db"), "db", x509.ExtKeyUsageServerAuth), "not for another node")
	user := &x509.Certificate{Subject: pkix.Name{CommonName: "ann"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	require.Error(t, verify(user, "", x509.ExtKeyUsageClientAuth), "not for a user")
}
