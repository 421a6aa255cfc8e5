package sshtest

import (
	"crypto/ed25519"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"

	"ringo/testkit/tier"
)

// Server starts an sshd for each connection, as inetd does.
type Server struct {
	Port    string
	User    string // the test's, or daemon in the place of root
	Key     string // the user's private key in PEM format
	HostKey string // the server's fingerprint
	Dir     string // an empty directory that the user may write

	mu       sync.Mutex // guards sessions
	sessions []*os.Process
}

// Start runs a server until the test ends. It skips quick tests, and all if the build folder lacks OpenSSH.
func Start(t testing.TB, build string) *Server {
	tier.Long(t)
	program, err := os.ReadFile(filepath.Join(build, "cache/openssh/usr/sbin/sshd"))
	if err != nil {
		t.Skip("OpenSSH is missing; scripts/install.sh openssh installs it")
	}
	dir, err := os.MkdirTemp("", "sshd") // unlike t.TempDir, another user can reach it
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	account, credential := unprivileged(t)
	own := func(name string) string {
		if credential != nil {
			require.NoError(t, os.Chown(name, int(credential.Uid), int(credential.Gid)))
		}
		return name
	}
	write := func(name, text string) string {
		name = filepath.Join(dir, name)
		syscall.ForkLock.RLock() // a child that inherits the open file would keep it from being run
		defer syscall.ForkLock.RUnlock()
		require.NoError(t, os.WriteFile(name, []byte(text), 0o700))
		return own(name)
	}
	hostPrivate, hostPublic := makeKey(t)
	private, public := makeKey(t)
	s := &Server{User: account, Key: private, HostKey: ssh.FingerprintSHA256(hostPublic), Dir: filepath.Join(own(dir), "files")}
	require.NoError(t, os.Mkdir(s.Dir, 0o700))
	own(s.Dir)
	config := fmt.Sprintf("HostKey %s\nAuthorizedKeysFile %s\nStrictModes no\nUsePAM no\nAuthenticationMethods publickey\nDisableForwarding yes\n"+
		"Subsystem sftp internal-sftp\nForceCommand internal-sftp\n", write("host_key", hostPrivate), write("authorized_keys", string(ssh.MarshalAuthorizedKey(public))))
	args := []string{write("sshd", string(program)), "-i", "-f", write("config", config), "-E", write("log", "")}

	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IP{127, 0, 0, 1}})
	require.NoError(t, err)
	_, s.Port, _ = net.SplitHostPort(l.Addr().String())
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for conn, err := l.AcceptTCP(); err == nil; conn, err = l.AcceptTCP() {
			if err := s.serve(conn, args, credential); err != nil {
				t.Errorf("sshd: %v", err)
			}
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		accepting.Wait()
		s.Disconnect()
		text, _ := os.ReadFile(filepath.Join(dir, "log"))
		if t.Failed() {
			t.Logf("the end of sshd's log:\n%s", text[max(0, len(text)-2000):])
		}
	})
	return s
}

func (s *Server) serve(conn *net.TCPConn, args []string, credential *syscall.Credential) error {
	defer conn.Close()
	socket, err := conn.File()
	if err != nil {
		return err
	}
	defer socket.Close()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = "/"
	cmd.Env = []string{}
	cmd.Stdin = socket
	cmd.Stdout = socket
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: credential, Setsid: true}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err = cmd.Start(); err == nil {
		s.sessions = append(s.sessions, cmd.Process)
	}
	return err
}

// Disconnect kills all sessions. The server still takes new connections.
func (s *Server) Disconnect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.sessions {
		_ = syscall.Kill(-p.Pid, syscall.SIGKILL) // it is not reaped yet, so the ID is still its own
		_, _ = p.Wait()
	}
	s.sessions = nil
}

// URL returns the URL of a directory below Dir, for a client that reaches the
// server at host.
func (s *Server) URL(host, name string) string {
	return fmt.Sprintf("sftp://%s@%s:%s%s/%s", s.User, host, s.Port, s.Dir, name)
}

// unprivileged returns the user of the server. As root, sshd would need an account and a directory of its own.
func unprivileged(t testing.TB) (name string, credential *syscall.Credential) {
	if os.Getuid() != 0 {
		me, err := user.Current()
		require.NoError(t, err)
		return me.Username, nil
	}
	daemon, err := user.Lookup("daemon")
	require.NoError(t, err)
	uid, _ := strconv.Atoi(daemon.Uid)
	gid, _ := strconv.Atoi(daemon.Gid)
	return daemon.Username, &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}

func makeKey(t testing.TB) (private string, public ssh.PublicKey) {
	plain, secret, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	block, err := ssh.MarshalPrivateKey(secret, "")
	require.NoError(t, err)
	public, err = ssh.NewPublicKey(plain)
	require.NoError(t, err)
	return string(pem.EncodeToMemory(block)), public
}
