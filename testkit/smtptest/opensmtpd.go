package smtptest

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The login that OpenSMTPD takes, and the domain whose mail it takes.
const (
	User     = "ringo"
	Password = "correct horse"
	Domain   = "example.org"
)

// OpenSMTPD is a running server that wants TLS and a login.
type OpenSMTPD struct {
	StartTLSPort, ImplicitPort string
	CA                         string // see Certificate
	// Next is the server to which it relays all mail.
	Next *Model
}

// isolate runs smtpd, whose users and folders are compiled in, with its own /etc, /run and /var.
const isolate = `set -e
for d in /run /var/lib /var/spool; do mount -t tmpfs -o mode=755 none $d; done
mkdir -p /var/lib/opensmtpd/empty
mount --bind "$1" /etc
exec "$2" -d -f /etc/smtpd.conf`

// StartOpenSMTPD runs a server until the test ends. It skips the test if the build folder lacks the server, or
// the machine gives it no namespaces.
func StartOpenSMTPD(t testing.TB, build string) *OpenSMTPD {
	root, _ := filepath.Abs(filepath.Join(build, "cache/opensmtpd"))
	if _, err := os.Stat(root); err != nil {
		t.Skip("OpenSMTPD is missing; scripts/install.sh opensmtpd installs it")
	}
	unshare := []string{"--mount", "--pid", "--kill-child"}
	if os.Geteuid() != 0 { // it changes to users of its own
		unshare = append(unshare, "--map-auto", "--map-root-user")
	}
	if out, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		t.Skipf("OpenSMTPD needs root, or subordinate user IDs and the package uidmap: %v: %s", err, out)
	}
	s := &OpenSMTPD{Next: new(Model)}
	next, port := listen(t)
	t.Cleanup(func() { _ = next.Close() })
	go s.Next.Serve(next)
	first, startTLS := listen(t)
	second, implicit := listen(t)
	s.StartTLSPort, s.ImplicitPort = startTLS, implicit
	etc := s.configure(t, root, port)
	require.NoError(t, first.Close())
	require.NoError(t, second.Close())

	cmd := exec.CommandContext(t.Context(), "unshare", append(unshare, "sh", "-c", isolate, "sh", etc, root+"/usr/sbin/smtpd")...)
	cmd.Stderr = t.Output()
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	require.Eventually(t, func() bool {
		c, err := net.Dial("tcp", "127.0.0.1:"+s.StartTLSPort)
		if err != nil {
			return false
		}
		defer c.Close()
		_, err = c.Read(make([]byte, 100))
		return err == nil
	}, time.Minute, 20*time.Millisecond, "OpenSMTPD does not greet")
	return s
}

func listen(t testing.TB) (l net.Listener, port string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	_, port, _ = net.SplitHostPort(l.Addr().String())
	return l, port
}

// configure returns the server's /etc. It has all names that the server looks up.
func (s *OpenSMTPD) configure(t testing.TB, root, nextPort string) string {
	hash, err := exec.Command(root+"/usr/libexec/opensmtpd/encrypt", Password).Output()
	require.NoError(t, err)
	identity, ca := Certificate(t)
	key, err := x509.MarshalPKCS8PrivateKey(identity.Certificates[0].PrivateKey)
	require.NoError(t, err)
	s.CA = ca
	etc := t.TempDir()
	require.NoError(t, os.Chmod(etc, 0o755))
	require.NoError(t, os.WriteFile(etc+"/key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	require.NoError(t, os.MkdirAll(etc+"/ssl/certs", 0o755))
	require.NoError(t, os.WriteFile(etc+"/ssl/certs/ca-certificates.crt", []byte(ca), 0o644)) // it does not start without one
	for name, text := range map[string]string{
		"passwd":      "root:x:0:0::/:/bin/sh\nopensmtpd:x:1:1::/var/lib/opensmtpd/empty:/bin/false\nopensmtpq:x:2:2::/var/lib/opensmtpd/empty:/bin/false\n",
		"group":       "root:x:0:\nopensmtpd:x:1:\nopensmtpq:x:2:\n",
		"hosts":       "127.0.0.1 localhost\n",
		"resolv.conf": "lookup file\n",
		"mailname":    "mail." + Domain + "\n",
		"cert":        ca,
		"smtpd.conf": fmt.Sprintf(`pki own cert "/etc/cert"
pki own key "/etc/key"
table logins { %q = %q }
listen on 127.0.0.1 port %s tls-require pki own auth <logins>
listen on 127.0.0.1 port %s smtps pki own auth <logins>
action next relay host "smtp+notls://127.0.0.1:%s"
match from auth for domain %q action next
`, User, strings.TrimSpace(string(hash)), s.StartTLSPort, s.ImplicitPort, nextPort, Domain),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(etc, name), []byte(text), 0o644))
	}
	return etc
}
