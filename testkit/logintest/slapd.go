package logintest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"
	"github.com/stretchr/testify/require"
)

// The tree of the LDAP servers, and the account with which a node searches it.
const (
	Base           = "dc=example,dc=org"
	Reader         = "cn=reader," + Base
	ReaderPassword = "password of the reader"
)

// UserDN is the DN of a user.
func UserDN(name string) string { return "uid=" + ldap.EscapeDN(name) + "," + Base }

// GroupDN is the DN of a group.
func GroupDN(name string) string { return "cn=" + name + "," + Base }

// Slapd is a running OpenLDAP. It takes a DN with an empty password as an anonymous bind, as Active Directory does.
type Slapd struct {
	StartTLSPort, TLSPort string
	CA                    string
	// Admin may change everything.
	Admin *ldap.Conn

	t testing.TB
}

const slapdConfig = `include %[1]s/etc/ldap/schema/core.schema
include %[1]s/etc/ldap/schema/cosine.schema
include %[1]s/etc/ldap/schema/nis.schema
include %[1]s/etc/ldap/schema/inetorgperson.schema
modulepath %[1]s/usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
TLSCertificateFile %[2]s/cert
TLSCertificateKeyFile %[2]s/key
allow bind_anon_dn
database mdb
directory %[2]s
dbnosync
suffix "%[3]s"
rootdn "cn=admin,%[3]s"
rootpw admin
overlay ppolicy
access to attrs=userPassword by tls_ssf=128 anonymous auth by * none
access to * by dn.exact="%[4]s" read by anonymous auth by * none
`

// StartSlapd runs a server until the test ends. It skips the test if the build folder lacks the server.
func StartSlapd(t testing.TB, build string) *Slapd {
	root, _ := filepath.Abs(filepath.Join(build, "cache/slapd"))
	if _, err := os.Stat(root); err != nil {
		t.Skip("slapd is missing; scripts/install.sh slapd installs it")
	}
	dir, _, ca := certificate(t)
	ports := freePorts(t, 2)
	s := &Slapd{StartTLSPort: ports[0], TLSPort: ports[1], CA: ca, t: t}
	write(t, dir+"/slapd.conf", fmt.Sprintf(slapdConfig, root, dir, Base, Reader))
	plain := "ldap://127.0.0.1:" + s.StartTLSPort
	cmd := exec.CommandContext(t.Context(), root+"/usr/sbin/slapd", "-d", "none", "-f", dir+"/slapd.conf", "-h", plain+" ldaps://127.0.0.1:"+s.TLSPort)
	libraries, _ := filepath.Glob(root + "/usr/lib/*-linux-gnu")
	require.NotEmpty(t, libraries)
	cmd.Env, cmd.Stderr = []string{"LD_LIBRARY_PATH=" + libraries[0]}, t.Output()
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	require.Eventually(t, func() bool {
		var err error
		s.Admin, err = ldap.DialURL(plain)
		return err == nil
	}, 20*time.Second, 20*time.Millisecond, "slapd does not listen")
	t.Cleanup(func() { _ = s.Admin.Close() })
	require.NoError(t, s.Admin.Bind("cn=admin,"+Base, "admin"))
	s.Add(Base, "objectClass", "domain")
	s.Add(Reader, "objectClass", "person", "sn", "reader", "userPassword", ReaderPassword)
	return s
}

func freePorts(t testing.TB, n int) (ports []string) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer l.Close()
		_, port, _ := net.SplitHostPort(l.Addr().String())
		ports = append(ports, port)
	}
	return ports
}

// Add adds an entry with pairs of an attribute and a value.
func (s *Slapd) Add(dn string, pairs ...string) { add(s.t, s.Admin, dn, pairs) }

func add(t testing.TB, admin *ldap.Conn, dn string, pairs []string) {
	values, r := map[string][]string{}, ldap.NewAddRequest(dn, nil)
	for i := 0; i < len(pairs); i += 2 {
		values[pairs[i]] = append(values[pairs[i]], pairs[i+1])
	}
	for name, all := range values {
		r.Attribute(name, all)
	}
	require.NoError(t, admin.Add(r))
}

// AddUser adds a user with the usual Password.
func (s *Slapd) AddUser(name string) {
	s.Add(UserDN(name), "objectClass", "inetOrgPerson", "cn", name, "sn", name, "userPassword", Password(name))
}

// Replace sets an attribute of an entry.
func (s *Slapd) Replace(dn, attribute string, values ...string) {
	replace(s.t, s.Admin, dn, attribute, values)
}

func replace(t testing.TB, admin *ldap.Conn, dn, attribute string, values []string) {
	r := ldap.NewModifyRequest(dn, nil)
	r.Replace(attribute, values)
	require.NoError(t, admin.Modify(r))
}

// Remove deletes an entry.
func (s *Slapd) Remove(dn string) { require.NoError(s.t, s.Admin.Del(ldap.NewDelRequest(dn, nil))) }
