package web

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/browser"
)

func TestMain(m *testing.M) { browser.Main(m) }

func get(t *testing.T, h http.Handler, name string, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest("GET", name, nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestServe(t *testing.T) {
	h, err := Handler()
	require.NoError(t, err)
	w := get(t, h, "/")
	require.Equal(t, 200, w.Code)
	require.Equal(t, "text/html; charset=utf-8", w.Header().Get("Content-Type"))
	require.Contains(t, w.Body.String(), "<title>Ringo</title>")
	require.Equal(t, 304, get(t, h, "/", "If-None-Match", w.Header().Get("ETag")).Code)
	require.Equal(t, 404, get(t, h, "/../web.go").Code)
	require.Equal(t, 404, get(t, h, "/none.js").Code)
}

func TestTheImportsOfTheFirstModuleAreAnnounced(t *testing.T) {
	h, err := Handler()
	require.NoError(t, err)
	var imported []string
	for _, m := range regexp.MustCompile(`(?:from|import)"\./([^"]+)"`).FindAllStringSubmatch(get(t, h, "/app/main.js").Body.String(), -1) {
		imported = append(imported, "<./app/"+m[1]+">; rel=modulepreload")
	}
	require.NotEmpty(t, imported)
	require.ElementsMatch(t, imported, get(t, h, "/").Header().Values("Link"))
}

func TestPacked(t *testing.T) {
	var z bytes.Buffer
	w := gzip.NewWriter(&z)
	_, err := w.Write([]byte("terminal"))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	f := &file{kind: "text/javascript", tag: `"x"`, data: z.Bytes(), packed: true}
	h := http.HandlerFunc(f.serve)
	plain := get(t, h, "/")
	require.Equal(t, "terminal", plain.Body.String())
	require.Empty(t, plain.Header().Get("Content-Encoding"))
	packed := get(t, h, "/", "Accept-Encoding", "br, gzip")
	require.Equal(t, "gzip", packed.Header().Get("Content-Encoding"))
	r, err := gzip.NewReader(packed.Body)
	require.NoError(t, err)
	text, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Equal(t, "terminal", string(text))
}

// TestNothingIsInterpreted: what comes from guests and users is text in the page.
func TestNothingIsInterpreted(t *testing.T) {
	for name, text := range Sources(t, "src", ".ts", ".tsx") {
		require.NotRegexp(t, `(?i)innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\b|new Function|srcdoc|javascript:`, text, name)
	}
	page, err := static.ReadFile("static/index.html")
	require.NoError(t, err)
	require.NotRegexp(t, `https?://|<script>|<style>| on[a-z]+=`, string(page), "nothing comes from elsewhere, nothing is inline")
}

// TestSize: the page is a part of the image, whose size is limited.
func TestSize(t *testing.T) {
	_, err := static.ReadFile("static/app/main.js.gz")
	require.NoError(t, err, `run "make page"`)
	total := 0
	require.NoError(t, fs.WalkDir(static, "static", func(name string, _ fs.DirEntry, err error) error {
		data, _ := static.ReadFile(name) // nothing of a directory
		total += len(data)
		return err
	}))
	require.Less(t, total, 512<<10)
}

// Sources gives the text of the files with some extensions below a directory, without tests and declarations.
func Sources(t *testing.T, dir string, extensions ...string) map[string]string {
	all := map[string]string{}
	require.NoError(t, filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err == nil && slices.Contains(extensions, filepath.Ext(name)) && !strings.HasSuffix(name, "_test.go") && !strings.HasSuffix(name, ".d.ts") {
			var text []byte
			text, err = os.ReadFile(name)
			all[name] = string(text)
		}
		return err
	}))
	require.NotEmpty(t, all)
	return all
}
