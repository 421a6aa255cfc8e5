package tangtest

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Server has the keys of one Tang server.
type Server struct {
	// Thumbprint identifies the advertised signing key, as tang-show-keys
	// prints it.
	Thumbprint string

	t          testing.TB
	root, keys string
}

// New makes keys, and skips the test if the build folder lacks Tang.
func New(t testing.TB, build string) *Server {
	root, _ := filepath.Abs(filepath.Join(build, "cache/tang/usr"))
	if _, err := os.Stat(root); err != nil {
		t.Skip("Tang is missing; scripts/install.sh tang installs it")
	}
	s := &Server{t: t, root: root, keys: t.TempDir()}
	s.Rotate()
	return s
}

func (s *Server) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(s.root, program), args...)
	cmd.Env = []string{"LD_LIBRARY_PATH=" + filepath.Join(s.root, "lib/x86_64-linux-gnu")}
	return cmd
}

func (s *Server) files(pattern string) []string {
	all, err := filepath.Glob(filepath.Join(s.keys, pattern))
	require.NoError(s.t, err)
	return all
}

// Rotate advertises new keys, and hides the old ones. Hidden keys still work
// for recovery.
func (s *Server) Rotate() {
	for _, file := range s.files("[^.]*") {
		require.NoError(s.t, os.Rename(file, filepath.Join(s.keys, "."+filepath.Base(file))))
	}
	for _, algorithm := range []string{"ECMR", "ES512"} {
		file := filepath.Join(s.keys, "new")
		require.NoError(s.t, s.command("bin/jose", "jwk", "gen", "-i", `{"alg":"`+algorithm+`"}`, "-o", file).Run())
		thumbprint, err := s.command("bin/jose", "jwk", "thp", "-a", "S256", "-i", file).Output()
		require.NoError(s.t, err)
		s.Thumbprint = strings.TrimSpace(string(thumbprint))
		require.NoError(s.t, os.Rename(file, filepath.Join(s.keys, s.Thumbprint+".jwk")))
	}
}

// ThumbprintBy returns the thumbprint of the advertised signing key with a hash of jose, such as S1.
func (s *Server) ThumbprintBy(hash string) string {
	thumbprint, err := s.command("bin/jose", "jwk", "thp", "-a", hash, "-i", filepath.Join(s.keys, s.Thumbprint+".jwk")).Output()
	require.NoError(s.t, err)
	return strings.TrimSpace(string(thumbprint))
}

// AddHidden adds a key in JWK format that works for recovery, but is not
// advertised.
func (s *Server) AddHidden(key []byte) {
	require.NoError(s.t, os.WriteFile(filepath.Join(s.keys, ".added.jwk"), key, 0o600))
}

// DeleteHidden deletes the keys that Rotate has hidden.
func (s *Server) DeleteHidden() {
	for _, file := range s.files(".*") {
		require.NoError(s.t, os.Remove(file))
	}
}

// Listen serves on a free port of loopback until the test ends, and returns the URL.
func (s *Server) Listen() string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(s.t, err)
	var serving sync.WaitGroup
	s.t.Cleanup(func() {
		_ = l.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			s.ServeConn(conn)
		}
	})
	return "http://" + l.Addr().String()
}

// ServeConn answers one request, and closes the connection. It starts tangd
// only after the whole request has arrived, because a fake clock stands still
// while a process runs.
func (s *Server) ServeConn(conn net.Conn) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	var request bytes.Buffer
	q, err := http.ReadRequest(bufio.NewReader(io.TeeReader(conn, &request)))
	if err != nil {
		return
	}
	_, _ = io.Copy(io.Discard, q.Body)
	cmd := s.command("libexec/tangd", s.keys)
	cmd.Stdin = &request
	answer, _ := cmd.Output() // the client sees what has failed
	_, _ = conn.Write(answer)
}
