package web

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"time"
)

//go:embed static
var static embed.FS

// file is one of the page's files as it is sent.
type file struct {
	kind   string // Content-Type
	tag    string // ETag
	data   []byte
	packed bool // data is compressed

	preloads []string // values of the header Link
}

var kinds = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".mjs":  "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
	"":      "text/plain; charset=utf-8",
}

// Handler serves the page, with index.html at the root.
func Handler() (http.Handler, error) {
	files := map[string]*file{}
	err := fs.WalkDir(static, "static", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := static.ReadFile(name)
		if err != nil {
			return err
		}
		sum := sha256.Sum256(data)
		name, packed := strings.CutSuffix(strings.TrimPrefix(name, "static"), ".gz")
		files[name] = &file{kind: kinds[path.Ext(name)], tag: `"` + hex.EncodeToString(sum[:8]) + `"`, data: data, packed: packed}
		return nil
	})
	files["/"] = files["/index.html"]
	files["/"].preloads = chunksOf(files)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f := files[r.URL.Path]
		if f == nil {
			http.Error(w, "There is no such page. The page of this node is at /", http.StatusNotFound)
			return
		}
		f.serve(w, r)
	}), err
}

// chunksOf announces the modules that main.js imports, so that the browser fetches them together with it. index.html
// cannot name them, because the bundler puts a hash into their names.
func chunksOf(files map[string]*file) (links []string) {
	for name := range files {
		if strings.HasPrefix(name, "/app/chunk-") {
			links = append(links, "<."+name+">; rel=modulepreload")
		}
	}
	return links
}

func (f *file) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Type", f.kind)
	h.Set("ETag", f.tag)
	h.Set("Cache-Control", "no-cache") // ask each time: the node may have been updated
	for _, link := range f.preloads {
		h.Add("Link", link)
	}
	data := f.data
	if f.packed {
		h.Set("Vary", "Accept-Encoding")
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			h.Set("Content-Encoding", "gzip")
		} else if z, err := gzip.NewReader(bytes.NewReader(data)); err == nil {
			data, _ = io.ReadAll(z) // the tests read every file
		}
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
}
