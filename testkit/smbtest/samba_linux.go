package smbtest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// The server's one account.
const (
	User     = "daemon"
	Password = "Password"
	ntHash   = "A4F49C406510BDCAB6824EE7C30FD852"
)

const config = `[global]
server role = standalone server
smb ports = PORT
interfaces = 127.0.0.1
bind interfaces only = yes
disable netbios = yes
netbios name = NAS
load printers = no
disable spoolss = yes
passdb backend = smbpasswd:DIR/passwords
guest account = daemon
private dir = DIR/state
lock directory = DIR/state
state directory = DIR/state
cache directory = DIR/state
pid directory = DIR/state
ncalrpc dir = DIR/state/rpc
log file = DIR/log
read only = no
SETTINGS
[data]
path = DIR/files
comment = Backups & more
[public]
path = DIR/files
guest ok = yes
force user = daemon
[isos]
path = DIR/files
read only = yes
[theirs]
path = DIR/files
valid users = nobody
[secret]
path = DIR/files
server smb encrypt = required
[small]
path = DIR/small
`

// script starts Samba. It runs in its own namespaces, in which the unpacked
// packages overlay /usr. Samba is not root in the inner user namespace, and so
// does not try to change its IDs.
const script = `mount -t overlay overlay -o "lowerdir=$0/usr:/usr" /usr && mount -t tmpfs -o size=1m small "$1/small" &&
mount -t tmpfs logs /var/log && mkdir /var/log/samba &&
unshare --map-user=1 --map-group=1 $2`

// Server is a running Samba. Its shares data, public (open to guests), isos
// (read-only), theirs (closed to User) and secret (encrypted) are all in Dir.
// The share small holds 1 MiB.
type Server struct {
	Port string
	Dir  string

	t          testing.TB
	root, base string
	process    *exec.Cmd
}

// Start runs a server with the given global settings until the test ends. It
// skips the test in the quick tier, or if the build folder lacks Samba.
func Start(t testing.TB, build string, settings ...string) *Server {
	tier.Long(t)
	root, _ := filepath.Abs(filepath.Join(build, "cache/samba"))
	if _, err := os.Stat(root + "/usr/sbin/smbd"); err != nil {
		t.Skip("Samba is missing; scripts/install.sh samba installs it")
	}
	base, err := os.MkdirTemp("", "smbd") // the paths of Unix sockets must be short
	require.NoError(t, err)
	s := &Server{Dir: base + "/files", t: t, root: root, base: base}
	t.Cleanup(func() {
		s.Stop()
		if t.Failed() {
			text, _ := os.ReadFile(base + "/log")
			t.Logf("the end of Samba's log:\n%s", text[max(0, len(text)-2000):])
		}
		_ = os.RemoveAll(base)
	})
	for _, dir := range []string{"files", "small", "state"} {
		require.NoError(t, os.Mkdir(filepath.Join(base, dir), 0o755))
	}
	if out, err := s.command("true").CombinedOutput(); err != nil {
		t.Skipf("this system gives Samba no user namespace with an overlay: %v: %s", err, out)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	_, s.Port, _ = net.SplitHostPort(l.Addr().String())
	require.NoError(t, l.Close())
	account := fmt.Sprintf("%s:1:%s:%s:[UX         ]:LCT-60000000:\n", User, strings.Repeat("X", 32), ntHash)
	require.NoError(t, os.WriteFile(base+"/passwords", []byte(account), 0o600))
	s.Restart(settings...)
	return s
}

func (s *Server) command(program string) *exec.Cmd {
	return exec.Command("unshare", "--map-root-user", "--mount", "--pid", "--kill-child", "sh", "-c", script, s.root, s.base, program)
}

// Stop kills the server.
func (s *Server) Stop() {
	if s.process != nil {
		_ = syscall.Kill(-s.process.Process.Pid, syscall.SIGKILL)
		_ = s.process.Wait()
		s.process = nil
		s.await(false)
	}
}

// Restart kills the server, starts it with new global settings, and waits until
// it listens.
func (s *Server) Restart(settings ...string) {
	s.Stop()
	text := strings.NewReplacer("PORT", s.Port, "DIR", s.base, "SETTINGS", strings.Join(settings, "\n")).Replace(config)
	require.NoError(s.t, os.WriteFile(s.base+"/smb.conf", []byte(text), 0o600))
	require.NoError(s.t, os.RemoveAll(s.base+"/state")) // the next server has the same process IDs
	require.NoError(s.t, os.Mkdir(s.base+"/state", 0o755))
	s.process = s.command("/usr/sbin/smbd --foreground --no-process-group -s " + s.base + "/smb.conf")
	s.process.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	require.NoError(s.t, s.process.Start())
	s.await(true)
}

func (s *Server) await(listening bool) {
	require.Eventually(s.t, func() bool {
		c, err := net.Dial("tcp", "127.0.0.1:"+s.Port)
		if err == nil {
			_ = c.Close()
		}
		return listening == (err == nil)
	}, 30*time.Second, 20*time.Millisecond, "Samba listens: expected %v", listening)
}

// URL returns the URL of a path, such as data/backups, for a client that
// reaches the server at host.
func (s *Server) URL(host, path string) string {
	return fmt.Sprintf("smb://%s@%s:%s/%s", User, host, s.Port, path)
}
