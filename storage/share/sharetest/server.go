package sharetest

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/share"
)

// Server is a fake NAS that answers to any host name and serves the files below Root. It can hang and fail.
type Server struct {
	Root     string
	Files    share.FS // if it is set, all paths lead to it
	Password string   // required for SMB, unless it is empty
	// Clients counts the open clients, Reads the calls of ReadAt, and Waiting the operations that are hanging.
	Clients, Reads, Waiting atomic.Int64

	mu    sync.Mutex
	awake chan struct{} // nil unless it hangs
	err   error
}

// NewServer creates a server without files.
func NewServer(t testing.TB) *Server { return &Server{Root: t.TempDir()} }

// Put writes a file, and makes its folders.
func (s *Server) Put(t testing.TB, path string, data []byte) {
	t.Helper()
	path = filepath.Join(s.Root, path)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

// Hang makes operations wait: until Resume, or for their client's timeout.
func (s *Server) Hang() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.awake == nil {
		s.awake = make(chan struct{})
	}
}

// Fail makes operations return an error until Resume.
func (s *Server) Fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// Resume ends Hang and Fail.
func (s *Server) Resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.awake != nil {
		close(s.awake)
	}
	s.awake, s.err = nil, nil
}

func (s *Server) state() (awake chan struct{}, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.awake, s.err
}

// Open replaces mount.Open in tests.
func (s *Server) Open(c share.Config) (share.FS, error) {
	s.Clients.Add(1)
	return &client{FS: cmp.Or[share.FS](s.Files, Dir(filepath.Join(s.Root, c.Path))), server: s, config: c, closed: make(chan struct{})}, nil
}

type client struct {
	share.FS
	server *Server
	config share.Config
	closed chan struct{}
	once   sync.Once
}

func (c *client) Close() {
	c.once.Do(func() {
		c.server.Clients.Add(-1)
		close(c.closed)
	})
}

// reach is called before each operation, and applies Hang and Fail.
func (c *client) reach(ctx context.Context) error {
	if awake, _ := c.server.state(); awake != nil {
		c.server.Waiting.Add(1)
		defer c.server.Waiting.Add(-1)
		select {
		case <-awake:
		case <-c.closed:
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(cmp.Or(c.config.Timeout, share.DefaultTimeout)):
			return share.ErrUnreachable
		}
	}
	select {
	case <-c.closed:
		return fs.ErrClosed
	default:
	}
	if want := c.server.Password; c.config.Scheme == share.SMB && want != "" && c.config.Password != want {
		return fmt.Errorf("%w: the password is wrong", share.ErrRefused)
	}
	_, err := c.server.state()
	return err
}

func (c *client) then(ctx context.Context, f func() error) error {
	if err := c.reach(ctx); err != nil {
		return err
	}
	return f()
}

func (c *client) Stat(ctx context.Context, name string) (i share.Info, err error) {
	err = c.then(ctx, func() error {
		i, err = c.FS.Stat(ctx, name)
		return err
	})
	return i, err
}

func (c *client) ReadDir(ctx context.Context, dir string, limit int) (all []share.Info, err error) {
	err = c.then(ctx, func() error {
		all, err = c.FS.ReadDir(ctx, dir, limit)
		return err
	})
	return all, err
}

func (c *client) Space(ctx context.Context) (total, free uint64, err error) {
	err = c.then(ctx, func() error {
		total, free, err = c.FS.Space(ctx)
		return err
	})
	return total, free, err
}

func (c *client) WriteFile(ctx context.Context, name string, data []byte) error {
	return c.then(ctx, func() error { return c.FS.WriteFile(ctx, name, data) })
}

func (c *client) Rename(ctx context.Context, from, to string, exclusive bool) error {
	return c.then(ctx, func() error { return c.FS.Rename(ctx, from, to, exclusive) })
}

func (c *client) Remove(ctx context.Context, name string) error {
	return c.then(ctx, func() error { return c.FS.Remove(ctx, name) })
}

func (c *client) RemoveDir(ctx context.Context, dir string) error {
	return c.then(ctx, func() error { return c.FS.RemoveDir(ctx, dir) })
}

func (c *client) MakeDir(ctx context.Context, dir string) error {
	return c.then(ctx, func() error { return c.FS.MakeDir(ctx, dir) })
}

func (c *client) Open(ctx context.Context, name string) (f share.File, err error) {
	if err := c.then(ctx, func() error {
		f, err = c.FS.Open(ctx, name)
		return err
	}); err != nil {
		return nil, err
	}
	return remoteFile{f, c}, nil
}

type remoteFile struct {
	share.File
	client *client
}

func (f remoteFile) ReadAt(ctx context.Context, p []byte, offset int64) (int, error) {
	f.client.server.Reads.Add(1)
	if err := f.client.reach(ctx); err != nil {
		return 0, err
	}
	return f.File.ReadAt(ctx, p, offset)
}
