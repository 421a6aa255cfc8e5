package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
)

// file is one that goes into an archive.
type file struct {
	name string
	data []byte
	runs bool   // it is a program
	same string // the file whose contents it shares, in the place of data
}

func (f *file) mode() int64 {
	if f.runs {
		return 0o755
	}
	return 0o644
}

// sorted has the files in the order of their names, but links behind all others: what
// they lead to must be there first.
func sorted(files []file) []file {
	return slices.SortedFunc(slices.Values(files), func(a, b file) int {
		return cmp.Or(cmp.Compare(min(len(a.same), 1), min(len(b.same), 1)), strings.Compare(a.name, b.name))
	})
}

// tar packs files with their folders.
func (r *release) tar(files []file) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	made := map[string]bool{}
	put := func(h tar.Header, data []byte) error {
		h.ModTime = r.at
		h.Uname = "root"
		h.Gname = "root"
		h.Format = tar.FormatUSTAR
		if err := w.WriteHeader(&h); err != nil {
			return err
		}
		_, err := w.Write(data)
		return err
	}
	for _, f := range sorted(files) {
		for _, dir := range folders(f.name) {
			if !made[dir] {
				made[dir] = true
				if err := put(tar.Header{Typeflag: tar.TypeDir, Name: dir + "/", Mode: 0o755}, nil); err != nil {
					return nil, err
				}
			}
		}
		h := tar.Header{Typeflag: tar.TypeReg, Name: f.name, Mode: f.mode(), Size: int64(len(f.data))}
		if f.same != "" {
			h.Typeflag, h.Linkname = tar.TypeLink, f.same
		}
		if err := put(h, f.data); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return squeeze(b.Bytes()), nil
}

// folders returns the folders that contain a file, the outermost first.
func folders(name string) (all []string) {
	for i, c := range name {
		if c == '/' {
			all = append(all, name[:i])
		}
	}
	return all
}

// zip packs files as Windows unpacks them.
func (r *release) zip(files []file) ([]byte, error) {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, f := range sorted(files) {
		h := &zip.FileHeader{Name: f.name, Method: zip.Deflate, Modified: r.at}
		h.SetMode(fs.FileMode(f.mode()))
		to, err := w.CreateHeader(h)
		if err == nil {
			_, err = to.Write(f.data)
		}
		if err != nil {
			return nil, errors.Join(err, w.Close())
		}
	}
	err := w.Close()
	return b.Bytes(), err
}

// squeeze compresses, without a name or time.
func squeeze(data []byte) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, 7) // cannot fail; higher levels gain nothing on compressed images
	_, _ = w.Write(data)               // a buffer takes everything
	_ = w.Close()
	return b.Bytes()
}
