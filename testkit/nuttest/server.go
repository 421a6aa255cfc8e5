package nuttest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Name is the name of the server's UPS.
const Name = "rack"

// Server is a running upsd.
type Server struct {
	Port string
	CA   string // has signed its certificate, which is for 127.0.0.1 and for QEMU's 10.0.2.2

	t   testing.TB
	dir string
}

// Start runs a server until the test ends, and skips the test if the build folder lacks NUT. The UPS is on mains.
func Start(t testing.TB, build string) *Server {
	programs, _ := filepath.Abs(filepath.Join(build, "cache/nut/lib/nut"))
	if _, err := os.Stat(programs); err != nil {
		t.Skip("NUT is missing; scripts/install.sh nut installs it")
	}
	dir, err := os.MkdirTemp("", "nut") // short, for the driver's socket
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &Server{t: t, dir: dir}
	_, s.Port, _ = net.SplitHostPort(l.Addr().String())
	require.NoError(t, l.Close())

	s.makeCertificates()
	s.write("ups.conf", fmt.Sprintf("pollinterval = 1\n[%s]\ndriver = dummy-ups\nport = state.seq\n", Name))
	s.write("upsd.conf", fmt.Sprintf("LISTEN 127.0.0.1 %s\nCERTPATH %s\nCERTIDENT server password\n", s.Port, dir))
	s.write("upsd.users", "")
	s.Set("OL", time.Hour)
	me, err := user.Current()
	require.NoError(t, err)
	for _, args := range [][]string{{"dummy-ups", "-a", Name}, {"upsd"}} {
		cmd := exec.CommandContext(t.Context(), filepath.Join(programs, args[0]), append(args[1:], "-F", "-u", me.Username)...)
		cmd.Env = []string{"NUT_CONFPATH=" + dir, "NUT_STATEPATH=" + dir, "NUT_ALTPIDPATH=" + dir, "LD_LIBRARY_PATH=" + programs + "/../x86_64-linux-gnu"}
		cmd.Stderr = t.Output()
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() })
	}
	return s
}

// Set changes the UPS. The server tells of that within some seconds.
func (s *Server) Set(status string, runtime time.Duration) {
	s.write("state.seq", fmt.Sprintf("battery.runtime: %d\nups.status: %s\n", runtime/time.Second, status))
}

func (s *Server) write(name, text string) {
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
}

// makeCertificates fills a database of NSS, with which Debian builds NUT.
func (s *Server) makeCertificates() {
	s.write("password", "password\n")
	s.write("noise", s.dir+time.Now().String())
	certutil := func(args, input string) []byte {
		cmd := exec.Command("certutil", strings.Fields(args+" -d . -f password")...)
		cmd.Dir, cmd.Stdin = s.dir, strings.NewReader(input)
		out, err := cmd.Output()
		require.NoError(s.t, err, "certutil %s", args)
		return out
	}
	certutil("-N", "")
	certutil("-S -z noise -n ca -s CN=ca -x -t C,, -m 1 -2", "y\n\ny\n")
	certutil("-S -z noise -n server -s CN=server -c ca -t ,, -m 2 --extSAN ip:127.0.0.1,ip:10.0.2.2", "")
	s.CA = string(certutil("-L -n ca -a", ""))
}
