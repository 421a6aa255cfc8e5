package s3test

import (
	"context"
	"errors"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// Server is a Process that ends with a test.
type Server struct {
	*Process
	t testing.TB
}

// Start runs SeaweedFS until the test ends. It skips the test in the quick
// tier, or if the build folder lacks the server.
func Start(t testing.TB, build string) *Server { return start(t, build, RunSeaweedFS) }

// StartMinIO runs MinIO until the test ends. It skips the test under the same
// conditions as Start.
func StartMinIO(t testing.TB, build string) *Server { return start(t, build, runMinIO) }

func start(t testing.TB, build string, run func(context.Context, string) (*Process, error)) *Server {
	tier.Long(t)
	p, err := run(t.Context(), build)
	if errors.Is(err, errMissing) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(p.endOfLog())
		}
		p.Close()
	})
	return &Server{p, t}
}

// Bucket makes an empty bucket, with versions and object locks or without, and returns its URL.
func (s *Server) Bucket(name string, locks bool) string {
	url, err := s.MakeBucket(s.t.Context(), name, locks)
	require.NoError(s.t, err)
	return url
}

// Pause makes the server hang until resume is called.
func (s *Server) Pause() (resume func()) {
	require.NoError(s.t, s.cmd.Process.Signal(syscall.SIGSTOP))
	return func() { require.NoError(s.t, s.cmd.Process.Signal(syscall.SIGCONT)) }
}
