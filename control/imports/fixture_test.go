package imports_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/storage/diskimage/imagetest"
	"ringo/storage/share"
	"ringo/storage/share/sharetest"
)

// site is a node with a share named nas.
type site struct {
	*servertest.Site
	t     *testing.T
	c     *client.Client
	dir   string
	share share.FS // may be replaced before the share is used
}

func newSite(t *testing.T) *site {
	s, i := &site{t: t, dir: t.TempDir()}, servertest.Install(t)
	s.share = sharetest.Dir(s.dir)
	i.More = "shares: [{name: nas, url: 'nfs://nas.example.org/vms'}]\n"
	i.Customize = func(h *node.Host) {
		h.HV.Firmware = func(string) (io.Reader, error) { return nil, errors.New("no VM is started") }
		h.OpenShare = func(share.Config) (share.FS, error) { return s.share, nil }
	}
	s.Site = i.AddStateful(servertest.Name)
	s.c = s.As("ann")
	return s
}

func (s *site) put(name string, content []byte) {
	file := filepath.Join(s.dir, name)
	require.NoError(s.t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(s.t, os.WriteFile(file, content, 0o600))
}

func (s *site) start(n v1.NewImport) v1.Task {
	s.t.Helper()
	task, err := s.c.Imports().Start(s.t.Context(), n)
	require.NoError(s.t, err)
	return task
}

// end waits for a task, and returns its result and its error.
func (s *site) end(task v1.Task) (string, error) {
	err := s.c.Watch(s.t.Context(), task.ID, func(now v1.Task) { task = now })
	return task.Result, err
}

func (s *site) run(n v1.NewImport) string {
	s.t.Helper()
	result, err := s.end(s.start(n))
	require.NoError(s.t, err)
	return result
}

func (s *site) eventually(what string, f func() bool) {
	s.t.Helper()
	require.Eventually(s.t, f, time.Minute, 5*time.Millisecond, what)
}

func (s *site) requireVolume(name string, want []byte) {
	s.t.Helper()
	var got bytes.Buffer
	require.NoError(s.t, s.c.Download(s.t.Context(), "main/"+name, &got, nil))
	require.True(s.t, bytes.Equal(want, got.Bytes()), name)
}

func (s *site) requireNothingMade() {
	s.t.Helper()
	volumes, err := s.c.Volumes().List(s.t.Context())
	require.NoError(s.t, err)
	require.Empty(s.t, volumes)
	_, err = s.c.VMs().Get(s.t.Context(), "new")
	require.Error(s.t, err)
}

func choices() *v1.ImportChoices {
	return &v1.ImportChoices{Name: "new", Pool: "main", Networks: map[string]string{"": "lan"}, Memory: 16 << 20}
}

func noise(seed byte, size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

// someWrites returns writes that overlap the writes of other seeds. One of them writes zeroes.
func someWrites(seed byte) []imagetest.Write {
	return []imagetest.Write{
		{At: 300<<10 + 512*int(seed), Data: noise(seed, 9<<10)}, {At: 512 * int(seed), Data: noise(seed, 512)}, {At: 8192 * int(seed), Data: make([]byte, 12<<10)},
	}
}
