package client

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/sparse"
)

// oneVolume plays a node with one volume. Downloads of a small one break off after 3000 bytes.
type oneVolume struct {
	sparse  bool // false: it is of a version without sparse streams
	upload  v1.Upload
	content []byte
}

func (n *oneVolume) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	var answer any = &n.upload
	switch {
	case strings.HasSuffix(r.URL.Path, "/content"):
		n.download(w, r)
		a := w.Result()
		if w.Body.Len() > 3000 && len(n.content) < 1<<20 {
			a.Body = io.NopCloser(io.MultiReader(io.LimitReader(a.Body, 3000), iotest.ErrReader(io.ErrUnexpectedEOF)))
		}
		return a, nil
	case r.Method == http.MethodPost:
		_ = json.NewDecoder(r.Body).Decode(&n.upload)
	case r.Method == http.MethodPatch:
		part, _ := io.ReadAll(r.Body)
		n.content = append(n.content, part...)
		n.upload.Received = uint64(len(n.content))
	default:
		answer = v1.Task{State: v1.TaskDone}
	}
	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

func (n *oneVolume) download(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("ETag", `"1"`)
	if !n.sparse || !strings.Contains(r.Header.Get("Accept"), v1.SparseType) {
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(n.content))
		return
	}
	offset, _ := strconv.ParseUint(r.URL.Query().Get("offset"), 10, 64)
	w.Header().Set("Content-Type", v1.SparseType)
	w.Header().Set(v1.VolumeSizeHeader, strconv.Itoa(len(n.content)))
	_, _ = io.Copy(w, sparse.NewEncoder(bytes.NewReader(n.content), offset, uint64(len(n.content)), 1<<30))
}

func (n *oneVolume) client() *Client { return &Client{host: "node", http: &http.Client{Transport: n}} }

func holey() []byte {
	image := make([]byte, 100<<10)
	copy(image[20000:], bytes.Repeat([]byte("data"), 2500))
	image[70000] = 1
	return image
}

func fileWith(t *testing.T, content []byte) *os.File {
	f, err := os.Create(filepath.Join(t.TempDir(), "image"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = f.Close() })
	_, err = f.Write(content)
	require.NoError(t, err)
	return f
}

func TestUploadToAnOlderNode(t *testing.T) {
	n, image := &oneVolume{}, holey()
	require.NoError(t, n.client().Upload(t.Context(), "main/x", fileWith(t, image), int64(len(image)), nil))
	require.True(t, bytes.Equal(image, n.content))
}

func TestDownloadsResumeInBothForms(t *testing.T) {
	for _, sparse := range []bool{false, true} {
		n := &oneVolume{sparse: sparse, content: holey()}
		var b bytes.Buffer
		require.NoError(t, n.client().Download(t.Context(), "main/x", &b, nil))
		require.True(t, bytes.Equal(n.content, b.Bytes()))

		f := fileWith(t, bytes.Repeat([]byte("stale"), 30000))
		require.NoError(t, n.client().DownloadFile(t.Context(), "main/x", f, nil))
		got, err := os.ReadFile(f.Name())
		require.NoError(t, err)
		require.True(t, bytes.Equal(n.content, got))
	}
}
