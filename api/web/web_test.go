package web

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/browser"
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

// TestModules: what a module imports is there, and exported by it.
func TestModules(t *testing.T) {
	imports := regexp.MustCompile(`(?m)^import \{([^}]*)\} from "(\.[^"]+)"`)
	for _, name := range scripts(t) {
		text, err := static.ReadFile(name)
		require.NoError(t, err)
		for _, m := range imports.FindAllSubmatch(text, -1) {
			other := path.Join(path.Dir(name), string(m[2]))
			if strings.HasPrefix(other, "static/xterm/") {
				continue
			}
			of, err := static.ReadFile(other)
			require.NoError(t, err, "%s imports %s", name, other)
			for _, what := range strings.Split(string(m[1]), ",") {
				what = strings.TrimSpace(what)
				require.Regexp(t, `(?m)^export (async )?(function|const|class|let) `+what+`\b`, string(of), "%s imports %s of %s", name, what, other)
				require.Greater(t, len(regexp.MustCompile(`\b`+what+`\b`).FindAll(text, -1)), 1, "%s does not use %s", name, what)
			}
		}
	}
}

// TestNothingIsInterpreted: what comes from guests and users is text in the page.
func TestNothingIsInterpreted(t *testing.T) {
	for _, name := range scripts(t) {
		text, err := static.ReadFile(name)
		require.NoError(t, err)
		require.NotRegexp(t, `innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\b|new Function|srcdoc|javascript:`, string(text), name)
	}
	page, err := static.ReadFile("static/index.html")
	require.NoError(t, err)
	require.NotRegexp(t, `https?://|<script>|<style>| on[a-z]+=`, string(page), "nothing comes from elsewhere, nothing is inline")
}

// scripts names the page's own modules, also the compiled ones.
func scripts(t *testing.T) (names []string) {
	for _, pattern := range []string{"static/*.js", "static/app/*.js"} {
		found, err := fs.Glob(static, pattern)
		require.NoError(t, err)
		require.NotEmpty(t, found, `there is no %s; run "make page"`, pattern)
		names = append(names, found...)
	}
	return names
}
