package server_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/block"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
	"ringo/storage/sparse"
)

// huge is a size that no test could read or send.
const huge = 1 << 40

// hollow is a huge file with some bytes in one place.
type hollow struct {
	at   uint64
	data string
}

func (f hollow) NextData(at uint64) (start, length uint64) {
	if end := f.at + uint64(len(f.data)); at < end {
		return max(at, f.at), end - max(at, f.at)
	}
	return huge, 0
}

func (f hollow) ReadAt(p []byte, off int64) (int, error) {
	return strings.NewReader(f.data).ReadAt(p, off-int64(f.at))
}

// requireHollow downloads a huge volume, and checks that it holds one byte.
func requireHollow(t *testing.T, r *rig, volume string, at uint64) {
	c, _ := r.client()
	f := emptyFile(t)
	require.NoError(t, c.DownloadFile(t.Context(), volume, f, nil))
	size, err := f.Seek(0, io.SeekEnd)
	require.NoError(t, err)
	require.EqualValues(t, huge, size)
	got := make([]byte, 3)
	_, err = f.ReadAt(got, int64(at-1))
	require.NoError(t, err)
	require.Equal(t, "\x00x\x00", string(got))
}

func TestHolesDoNotTravel(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		c, _ := r.client()
		r.Network.Rate.Store(mib)
		defer r.Network.Rate.Store(0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // 60 MiB on the fake clock
		defer cancel()
		require.NoError(t, c.Upload(ctx, "main/raw", hollow{huge/2 + 5, "x"}, huge, nil))
		requireHollow(t, r, "main/raw", huge/2+5)
	})
}

func TestHolesOfAQcow2ImageAreNotRead(t *testing.T) {
	file := make([]byte, 2*mib)
	require.NoError(t, qcow2.Create(ram.NewBytes(file, false), qcow2.New{Size: huge}))
	image, err := qcow2.Open(ram.NewBytes(file, false), qcow2.Options{})
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(image, append([]byte("x"), make([]byte, 511)...), huge/2))
	require.NoError(t, image.Close())
	onFakeClock(t, func(t *testing.T) {
		r := newRig(t, false)
		require.NoError(t, r.As("ann").Upload(t.Context(), "main/web", bytes.NewReader(file), int64(len(file)), nil))
		requireHollow(t, r, "main/web", huge/2)
	})
}

// TestFormatsAreRecognisedAcrossHoles: a fixed VHD is known by the last 512 bytes alone.
func TestFormatsAreRecognisedAcrossHoles(t *testing.T) {
	c := newSite(t).As("ann")
	require.ErrorContains(t, c.Upload(t.Context(), "main/vhd", hollow{huge - 512, "conectix"}, huge, nil), "the VHD footer")
	require.ErrorContains(t, c.Upload(t.Context(), "main/vmdk", hollow{0, "KDMV"}, huge, nil), "a VMDK image")
	require.NoError(t, c.Upload(t.Context(), "main/raw", hollow{huge/2 - 512, "conectix"}, huge, nil))
}

func records(t *testing.T, zeroes uint64, data string) string {
	var b strings.Builder
	require.NoError(t, sparse.WriteRecord(&b, zeroes, []byte(data)))
	return b.String()
}

// TestSparseAndPlainRequests may be mixed, and go on where the others have ended.
func TestSparseAndPlainRequests(t *testing.T) {
	s := newSite(t)
	c := s.As("ann")
	b, _ := s.login("ann", s.Passwords["ann"])
	var u v1.Upload
	send := func(offset, body, kind string, want int) {
		t.Helper()
		status, text, _ := s.ask(b, http.MethodPatch, "/v1/uploads/"+u.ID+"?offset="+offset, body, "Content-Type", kind)
		require.Equal(t, want, status, text)
	}
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/uploads", "", v1.NewUpload{Volume: "main/x", Size: 512}, &u))
	send("0", records(t, 100, "abcd")[:14], v1.SparseType, http.StatusBadRequest)
	send("102", "cd", "application/x-www-form-urlencoded", http.StatusOK)
	send("104", records(t, 407, ""), v1.SparseType, http.StatusOK)
	send("511", records(t, 0, "e"), v1.SparseType, http.StatusOK)
	require.NoError(t, c.Wait(t.Context(), u.Task, nil))
	want := strings.Repeat("\x00", 100) + "abcd" + strings.Repeat("\x00", 407) + "e"

	const path = "/v1/volumes/main/x/content"
	for _, accept := range []string{"*/*", v1.SparseType + ";q=0, */*"} {
		_, text, _ := s.ask(b, http.MethodGet, path, "", "Accept", accept)
		require.Equal(t, want, text)
	}
	_, _, plain := s.ask(b, http.MethodGet, path, "")
	_, text, h := s.ask(b, http.MethodGet, path+"?offset=102", "", "Accept", v1.SparseType, "If-Match", plain.Get("ETag"))
	require.Equal(t, records(t, 0, want[102:]), text)
	require.Equal(t, "512", h.Get(v1.VolumeSizeHeader))
	for query, want := range map[string]int{"?offset=513": http.StatusRequestedRangeNotSatisfiable, "?offset=x": http.StatusBadRequest} {
		require.Equal(t, want, s.statusOf(b, http.MethodGet, path+query, "", "Accept", v1.SparseType))
	}
	require.Equal(t, http.StatusPreconditionFailed, s.statusOf(b, http.MethodGet, path, "", "Accept", v1.SparseType, "If-Match", `"other"`))

	for name, body := range map[string]string{"main/long": records(t, 512, "a"), "main/more": records(t, 512, "") + records(t, 1, "")} {
		require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/uploads", "", v1.NewUpload{Volume: name, Size: 512}, &u))
		send("0", body, v1.SparseType, http.StatusUnprocessableEntity)
		require.Error(t, c.Wait(t.Context(), u.Task, nil))
	}
	require.Len(t, fetch[[]v1.Volume](t, c, "/v1/volumes"), 1)
}

func emptyFile(t *testing.T) *os.File {
	f, err := os.Create(filepath.Join(t.TempDir(), "image"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = f.Close() })
	return f
}
