package logintest

import (
	"bufio"
	"context"
	"crypto/tls"
	_ "embed"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

//go:embed samba.py
var sambaScript string

// AdministratorPassword is the password of Samba's built-in account.
const AdministratorPassword = "Password 1 of the domain"

// Samba is a running domain controller dc1 of example.org, whose NetBIOS name is CORP. It has the account Reader.
type Samba struct {
	CA string // with ownCertificates, the file that Samba has made

	t     testing.TB
	dir   string
	admin *ldap.Conn
}

// StartSamba runs a domain controller until the test ends. The server runs in
// its own namespaces, in which the unpacked packages overlay /usr. The test is
// skipped if the build folder lacks these packages. With ownCertificates, Samba
// generates its own certificates, and gets no further accounts.
func StartSamba(t testing.TB, build string, ownCertificates bool) *Samba {
	root, _ := filepath.Abs(filepath.Join(build, "cache/samba"))
	if _, err := os.Stat(root); err != nil {
		t.Skip("Samba is missing; scripts/install.sh samba installs it")
	}
	const enter = `mount -t overlay overlay -o "lowerdir=$0/usr:/usr" /usr && ip link set lo up`
	unshare := []string{"--map-root-user", "--net", "--mount", "--pid", "--kill-child", "sh", "-c"}
	if out, err := exec.Command("unshare", append(unshare, enter, root)...).CombinedOutput(); err != nil {
		t.Skipf("this system gives Samba no user namespace with an overlay: %v: %s", err, out)
	}
	dir, err := os.MkdirTemp("", "dc") // the paths of Unix sockets must be short
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s := &Samba{t: t, dir: dir}
	args := append(unshare, enter+` && exec /usr/bin/python3 -B -c "$@"`, root, sambaScript, dir, AdministratorPassword)
	if !ownCertificates {
		var files string
		files, _, s.CA = certificate(t)
		args = append(args, "tls certfile="+files+"/cert", "tls keyfile="+files+"/key", "tls cafile="+files+"/cert")
	}
	s.run(args)
	if ownCertificates {
		ca, err := os.ReadFile(dir + "/private/tls/ca.pem")
		require.NoError(t, err)
		s.CA = string(ca)
		return s
	}
	conn, err := s.Dial(t.Context(), "tcp", ":636")
	require.NoError(t, err)
	s.admin = ldap.NewConn(tls.Client(conn, &tls.Config{InsecureSkipVerify: true}), true)
	s.admin.Start()
	t.Cleanup(func() { _ = s.admin.Close() })
	require.NoError(t, s.admin.Bind("Administrator@example.org", AdministratorPassword))
	s.Replace(Base, "pwdProperties", "0") // turns the complexity rules for passwords off
	s.addUser("reader", ReaderPassword)
	return s
}

// run starts the server, and returns once it listens.
func (s *Samba) run(args []string) {
	ctx, cancel := context.WithCancel(s.t.Context())
	defer time.AfterFunc(5*time.Minute, cancel).Stop()
	cmd := exec.CommandContext(ctx, "unshare", args...)
	cmd.Stderr = s.t.Output()
	out, err := cmd.StdoutPipe()
	require.NoError(s.t, err)
	require.NoError(s.t, cmd.Start())
	s.t.Cleanup(func() { _ = cmd.Wait() })
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if lines.Text() == "ready" {
			go func() { _, _ = io.Copy(io.Discard, out) }() // a full pipe would stop the server
			return
		}
		s.t.Log(lines.Text())
	}
	require.NoError(s.t, lines.Err())
	require.FailNow(s.t, "Samba has not started")
}

// Dial connects to port 389, 636 or 3269 of the server. It ignores the host in
// address.
func (s *Samba) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(address)
	return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(s.dir, port))
}

// AddUser adds a user whose password is Password(name), and returns the DN.
// pairs alternates attribute names and values.
func (s *Samba) AddUser(name string, pairs ...string) string {
	return s.addUser(name, Password(name), pairs...)
}

func (s *Samba) addUser(name, password string, pairs ...string) string {
	encoded, err := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().String(`"` + password + `"`)
	require.NoError(s.t, err)
	dn := fmt.Sprintf("cn=%s,%s", name, Base)
	add(s.t, s.admin, dn, append(pairs, "objectClass", "user", "sAMAccountName", name, "userAccountControl", "512", "unicodePwd", encoded))
	return dn
}

// AddGroup adds the group at GroupDN with the DNs of its members.
func (s *Samba) AddGroup(name string, members ...string) {
	pairs := []string{"objectClass", "group", "sAMAccountName", name}
	for _, dn := range members {
		pairs = append(pairs, "member", dn)
	}
	add(s.t, s.admin, GroupDN(name), pairs)
}

// Replace sets an attribute of an entry.
func (s *Samba) Replace(dn, attribute string, values ...string) {
	replace(s.t, s.admin, dn, attribute, values)
}
