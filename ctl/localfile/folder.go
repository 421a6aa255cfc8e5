package localfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"ringo/api/bundle"
	"ringo/ctl/cli"
	"ringo/storage/diskimage"
)

// Folder opens the files that an untrusted descriptor names. Neither a path nor
// a symbolic link can lead out of the folder.
type Folder struct {
	Context context.Context // ends the reads of the files
	Path    string
	Files   []*os.File
}

func (d *Folder) Open(name string) (diskimage.File, error) {
	if err := d.Context.Err(); err != nil {
		return diskimage.File{}, err
	}
	root, err := os.OpenRoot(d.Path)
	if err != nil {
		return diskimage.File{}, err
	}
	defer root.Close()
	info, err := root.Stat(name)
	if err != nil {
		return diskimage.File{}, err
	}
	if !info.Mode().IsRegular() {
		return diskimage.File{}, fmt.Errorf("%q is not a regular file", name)
	}
	f, err := root.Open(name)
	if err != nil {
		return diskimage.File{}, err
	}
	d.Files = append(d.Files, f)
	return diskimage.NewFile(Cancelable(d.Context, f), uint64(info.Size())), nil
}

func (d *Folder) Close() {
	for _, f := range d.Files {
		f.Close()
	}
}

// Near finds a file whose name resembles a missing one.
func Near(folder, name string) string {
	found := ""
	for part := range strings.SplitSeq(strings.ReplaceAll(name, `\`, "/"), "/") {
		entries, err := os.ReadDir(filepath.Join(folder, filepath.FromSlash(found)))
		if err != nil {
			return ""
		}
		match := ""
		for _, e := range entries {
			if e.Name() == part || match == "" && bundle.SameLetters(e.Name(), part) {
				match = e.Name()
			}
		}
		if match == "" {
			return ""
		}
		found = strings.TrimPrefix(found+"/"+match, "/")
	}
	return found
}

// cancelableFile fails its reads once ctx has ended, which stops any parser that works on it.
type cancelableFile struct {
	ctx  context.Context
	file *os.File
}

func (f cancelableFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	return f.file.ReadAt(p, off)
}

// Cancelable returns a file whose reads fail once ctx has ended.
func Cancelable(ctx context.Context, f *os.File) io.ReaderAt { return cancelableFile{ctx, f} }

// Publish closes temporary files and renames them to names. It renames all or
// none, and never replaces an existing file.
func Publish(temporary []*os.File, names []string) (err error) {
	for _, f := range temporary {
		if err := cmp.Or(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	for i, name := range names {
		var claim *os.File // not every file system has hard links, or a rename that keeps its target
		if claim, err = os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600); errors.Is(err, fs.ErrExist) {
			return cli.ErrFileExists(name)
		} else if err != nil {
			return err
		}
		defer func() {
			if err != nil {
				_ = os.Remove(name)
			}
		}()
		if err = cmp.Or(claim.Close(), os.Rename(temporary[i].Name(), name)); err != nil {
			return err
		}
	}
	return nil
}
