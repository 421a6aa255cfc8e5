package target

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// Directory returns the store in a directory of this PC.
func Directory(path string) Store {
	return &fileStore{name: path, close: func() {}, use: func(ctx context.Context, _ int, operation func(fileSystem) error) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return operation(localFiles(path))
	}}
}

type localFiles string

func (d localFiles) path(name string) string {
	return filepath.Join(string(d), filepath.FromSlash(name))
}

func (d localFiles) remove(name string) error              { return os.Remove(d.path(name)) }
func (d localFiles) removeDir(dir string) error            { return syscall.Rmdir(d.path(dir)) }
func (d localFiles) stat(name string) (fs.FileInfo, error) { return os.Stat(d.path(name)) }
func (d localFiles) makeDir(dir string) error              { return os.Mkdir(d.path(dir), 0o700) }
func (d localFiles) makeRoot() error                       { return os.MkdirAll(string(d), 0o700) }

func (d localFiles) create(name string, data []byte) error {
	f, err := os.OpenFile(d.path(name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

func (d localFiles) read(name string, offset int64, p []byte) (int, error) {
	if info, err := d.stat(name); err == nil && !info.Mode().IsRegular() { // a pipe could block
		return 0, fmt.Errorf("%s is not a regular file", d.path(name))
	}
	f, err := os.Open(d.path(name))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	n, err := f.ReadAt(p, offset)
	if errors.Is(err, syscall.EIO) {
		return 0, ErrUnreadable
	}
	return n, err
}

func (d localFiles) rename(from, to string, exclusive bool) error {
	if exclusive {
		if err := os.Link(d.path(from), d.path(to)); err == nil {
			return d.remove(from)
		} else if exists(d, to) { // else the file system has no links
			return err
		}
	}
	return os.Rename(d.path(from), d.path(to))
}

func (d localFiles) readDir(dir string) (all []fs.FileInfo, err error) {
	entries, err := os.ReadDir(d.path(dir))
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			all = append(all, info)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return all, err
}

func (d localFiles) syncDir(dir string) error {
	if runtime.GOOS == "windows" { // it cannot flush a directory
		return nil
	}
	f, err := os.Open(d.path(dir))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Sync(); !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, syscall.EINVAL) { // as on some network shares
		return err
	}
	return nil
}
