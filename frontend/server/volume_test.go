package server_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/storage/block"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
)

func TestVolumes(t *testing.T) {
	s := newSite(t)
	c := s.As("ann")
	var v v1.Volume
	post := func(name string, size uint64) error {
		return c.Do(t.Context(), http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: name, Size: size}, &v)
	}
	require.NoError(t, post("main/data", mib))
	require.Equal(t, "main/data", v.Name)
	refused(t, http.StatusConflict, post("main/data", mib))
	refused(t, http.StatusNotFound, post("none/data", mib))
	refused(t, http.StatusUnprocessableEntity, post("main/odd", 1000))
	refused(t, http.StatusUnprocessableEntity, post("main/zero", 0))

	const path = "/v1/volumes/main/data"
	refused(t, http.StatusPreconditionRequired, c.Do(t.Context(), http.MethodPatch, path, "", v1.VolumeChange{Size: 2 * mib}, nil))
	first := v.Version
	require.NoError(t, c.Do(t.Context(), http.MethodPatch, path, first, v1.VolumeChange{Size: 2 * mib}, &v))
	require.EqualValues(t, 2*mib, v.Size)
	refused(t, http.StatusPreconditionFailed, c.Do(t.Context(), http.MethodDelete, path, first, nil, nil))

	_, err := act(t, s.As("oli"), "demo", v1.ActionStart, client.Any)
	require.NoError(t, err)
	refused(t, http.StatusPreconditionFailed, c.Do(t.Context(), http.MethodDelete, path, v.Version, nil, nil))
	refused(t, http.StatusConflict, c.Do(t.Context(), http.MethodDelete, path, client.Any, nil, nil))
	_, err = act(t, s.As("oli"), "demo", v1.ActionStop, client.Any)
	require.NoError(t, err)
	require.Contains(t, refused(t, http.StatusConflict, c.Do(t.Context(), http.MethodDelete, path, client.Any, nil, nil)).Found, "by the VM demo")
	require.NoError(t, c.VMs().Delete(t.Context(), "demo", client.Any))
	require.NoError(t, c.Do(t.Context(), http.MethodDelete, path, client.Any, nil, nil))
	refused(t, http.StatusNotFound, c.Do(t.Context(), http.MethodDelete, path, client.Any, nil, nil))
}

func TestImport(t *testing.T) {
	c := newSite(t).As("ann")
	var task v1.Task
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/imports", "", v1.Import{Volume: "main/copy", File: "talk"}, &task))
	require.NoError(t, c.Wait(t.Context(), task.ID, nil))
	require.NotZero(t, fetch[v1.Volume](t, c, "/v1/volumes/main/copy").Size)
	refused(t, http.StatusConflict, c.Do(t.Context(), http.MethodPost, "/v1/imports", "", v1.Import{Volume: "main/copy", File: "talk"}, nil))
	refused(t, http.StatusNotFound, c.Do(t.Context(), http.MethodPost, "/v1/imports", "", v1.Import{Volume: "main/keys", File: "ringo.keys"}, nil))
}

// noise is a disk image, its size no multiple of anything.
func noise(t testing.TB, size int) []byte {
	t.Helper()
	p := make([]byte, size)
	_, err := rand.Read(p)
	require.NoError(t, err)
	return p
}

// content is what a client downloads, with zeroes up to a size.
func content(t testing.TB, c *client.Client, volume string) []byte {
	t.Helper()
	var b bytes.Buffer
	require.NoError(t, c.Download(t.Context(), volume, &b, nil))
	return b.Bytes()
}

func TestUpload(t *testing.T) {
	c := newSite(t).As("ann")
	image := noise(t, 3*mib+77)
	var last uint64
	require.NoError(t, c.Upload(t.Context(), "main/raw", bytes.NewReader(image), int64(len(image)), func(done, total uint64) {
		last = done
		require.LessOrEqual(t, done, total)
	}))
	require.EqualValues(t, len(image), last)
	got := content(t, c, "main/raw")
	require.True(t, bytes.Equal(image, got[:len(image)]))
	require.Empty(t, bytes.Trim(got[len(image):], "\x00"))
	refused(t, http.StatusConflict, c.Upload(t.Context(), "main/raw", bytes.NewReader(image), int64(len(image)), nil))

	tiny := []byte("ab")
	require.NoError(t, c.Upload(t.Context(), "main/tiny", bytes.NewReader(tiny), 2, nil))
	require.Equal(t, "ab", string(content(t, c, "main/tiny")[:2]))
}

// packed is a qcow2 image of a disk with something in the middle.
func packed(t testing.TB, data []byte) []byte {
	t.Helper()
	below := make([]byte, 4*mib)
	d := ram.NewBytes(below, false)
	require.NoError(t, qcow2.Create(d, qcow2.New{Size: 8 * mib}))
	image, err := qcow2.Open(d, qcow2.Options{})
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(image, data, mib))
	require.NoError(t, image.Close())
	return below
}

func TestUploadOfAQcow2Image(t *testing.T) {
	c := newSite(t).As("ann")
	data := noise(t, 64<<10)
	image := packed(t, data)
	require.NoError(t, c.Upload(t.Context(), "main/web", bytes.NewReader(image), int64(len(image)), nil))
	got := content(t, c, "main/web")
	require.Len(t, got, 8*mib)
	require.True(t, bytes.Equal(data, got[mib:][:len(data)]))

	broken := append([]byte("QFI\xfb"), make([]byte, 1<<20)...)
	require.ErrorContains(t, c.Upload(t.Context(), "main/broken", bytes.NewReader(broken), int64(len(broken)), nil), "qcow2")
	require.Len(t, fetch[[]v1.Volume](t, c, "/v1/volumes"), 1, "nothing is left of what failed, nor of the packed image")
}

// torn is a file that breaks off the connection at some places, once at each.
type torn struct {
	io.ReaderAt
	mu sync.Mutex
	at []int64 // ascending
}

var errTorn = errors.New("the cable is out")

func (f *torn) ReadAt(p []byte, off int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.at) > 0 && f.at[0] < off+int64(len(p)) {
		n, _ := f.ReaderAt.ReadAt(p[:f.at[0]-off], off)
		f.at = f.at[1:]
		return n, errTorn
	}
	return f.ReaderAt.ReadAt(p, off)
}

func TestTransfersGoOnAfterABreak(t *testing.T) {
	s := newSite(t)
	c := s.As("ann")
	image := noise(t, 2*mib)
	file := &torn{ReaderAt: bytes.NewReader(image), at: []int64{0, 5, mib, mib + 100_001, 2*mib - 1}}
	require.NoError(t, c.Upload(t.Context(), "main/torn", file, int64(len(image)), nil))
	require.Empty(t, file.at, "it broke off everywhere")
	require.True(t, bytes.Equal(image, content(t, c, "main/torn")))

	b, _ := s.login("ann", s.Passwords["ann"])
	const path = "/v1/volumes/main/torn/content"
	status, text, h := s.ask(b, http.MethodGet, path, "", "Range", "bytes=1000001-1000010")
	require.Equal(t, http.StatusPartialContent, status)
	require.Equal(t, string(image[1000001:1000011]), text)
	require.NoError(t, c.Do(t.Context(), http.MethodPatch, "/v1/volumes/main/torn", client.Any, v1.VolumeChange{Size: mib}, nil))
	require.Equal(t, http.StatusPreconditionFailed, s.statusOf(b, http.MethodGet, path, "", "Range", "bytes=5-", "If-Match", h.Get("ETag")), "it is not the same volume any more")
}

func TestUploadsGivenUp(t *testing.T) {
	s := newSite(t)
	c := s.As("ann")
	begin := func() (u v1.Upload) {
		require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/uploads", "", v1.NewUpload{Volume: "main/x", Size: mib}, &u))
		return u
	}
	u := begin()
	refused(t, http.StatusConflict, c.Do(t.Context(), http.MethodPost, "/v1/uploads", "", v1.NewUpload{Volume: "main/x", Size: mib}, nil))
	b, _ := s.login("ann", s.Passwords["ann"])
	path := "/v1/uploads/" + u.ID
	status, text, _ := s.ask(b, http.MethodPatch, path+"?offset=0", strings.Repeat("x", 1000))
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, text, `"received":1000`)
	for target, want := range map[string]int{
		path + "?offset=5":           http.StatusConflict,
		path + "?offset=x":           http.StatusBadRequest,
		path + "x?offset=1000":       http.StatusNotFound,
		path + "?offset=1000&more=1": http.StatusUnprocessableEntity,
	} {
		body := "x"
		if want == http.StatusUnprocessableEntity {
			body = strings.Repeat("x", mib)
		}
		status, text, _ := s.ask(b, http.MethodPatch, target, body)
		require.Equal(t, want, status, text)
	}
	require.NoError(t, c.Do(t.Context(), http.MethodDelete, path, "", nil, nil))
	eventually(t, "the upload is gone", func() bool {
		all, err := client.Get[[]v1.Upload](t.Context(), c, "/v1/uploads")
		return err == nil && len(all) == 0
	})
	require.Empty(t, fetch[[]v1.Volume](t, c, "/v1/volumes"))
	task := fetch[v1.Task](t, c, "/v1/tasks/"+u.Task)
	require.Equal(t, v1.TaskCanceled, task.State)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	begin()
	require.Error(t, c.Upload(ctx, "main/x", bytes.NewReader(nil), 10, nil), "there is one already")
}

func TestAFullPoolEndsAnUpload(t *testing.T) {
	c := newSite(t).As("ann")
	image := noise(t, 17*mib) // the disk has 16
	err := c.Upload(t.Context(), "main/large", bytes.NewReader(image), int64(len(image)), nil)
	refused(t, http.StatusInsufficientStorage, err)
}

func TestUsersOfAVolumeAreDescribedAsAnArray(t *testing.T) {
	type schema struct {
		Type       any
		Items      *schema
		Properties map[string]schema
	}
	api, err := client.Get[struct {
		Components struct{ Schemas map[string]schema }
	}](t.Context(), newSite(t).As("ann"), "/v1/openapi.json")
	require.NoError(t, err)
	require.Equal(t, schema{Type: "array", Items: &schema{Type: "string"}}, api.Components.Schemas["Volume"].Properties["used-by"])
}
