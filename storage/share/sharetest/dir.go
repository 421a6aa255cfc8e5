package sharetest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"ringo/storage/share"
)

// Dir is a share backed by a local directory.
type Dir string

var _ share.FS = Dir("")

func (d Dir) do(ctx context.Context, name string, f func(path string) error) error {
	if !fs.ValidPath(name) {
		return fmt.Errorf("%q: %w", name, fs.ErrInvalid)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return f(filepath.Join(string(d), name))
}

func infoOf(i fs.FileInfo) share.Info {
	return share.Info{Name: i.Name(), Size: i.Size(), Modified: i.ModTime(), Dir: i.IsDir(), Regular: i.Mode().IsRegular()}
}

func (d Dir) Stat(ctx context.Context, name string) (info share.Info, err error) {
	err = d.do(ctx, name, func(path string) error {
		i, err := os.Lstat(path)
		if err == nil {
			info = infoOf(i)
		}
		return err
	})
	return info, err
}

func (d Dir) ReadDir(ctx context.Context, dir string, limit int) (all []share.Info, err error) {
	err = d.do(ctx, dir, func(path string) error {
		entries, err := os.ReadDir(path)
		for _, e := range entries {
			if len(all) == limit {
				return share.ErrTooMany
			}
			if i, err := e.Info(); err == nil {
				all = append(all, infoOf(i))
			}
		}
		return err
	})
	return all, err
}

func (d Dir) Open(ctx context.Context, name string) (share.File, error) {
	info, err := d.Stat(ctx, name)
	if err != nil {
		return nil, err
	}
	if !info.Regular {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	f, err := os.Open(filepath.Join(string(d), name))
	if err != nil {
		return nil, err
	}
	return file{f, info}, nil
}

type file struct {
	f    *os.File
	info share.Info
}

func (f file) Info() share.Info { return f.info }
func (f file) Close()           { _ = f.f.Close() }

func (f file) ReadAt(ctx context.Context, p []byte, offset int64) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	return f.f.ReadAt(p, offset)
}

func (d Dir) WriteFile(ctx context.Context, name string, data []byte) error {
	return d.do(ctx, name, func(path string) error {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		_, err = f.Write(data)
		return errors.Join(err, f.Close())
	})
}

func (d Dir) Rename(ctx context.Context, from, to string, exclusive bool) error {
	return d.do(ctx, from, func(from string) error {
		return d.do(ctx, to, func(to string) error {
			if !exclusive {
				return os.Rename(from, to)
			}
			if err := os.Link(from, to); err != nil {
				return err
			}
			return os.Remove(from)
		})
	})
}

func (d Dir) Remove(ctx context.Context, name string) error   { return d.do(ctx, name, os.Remove) }
func (d Dir) RemoveDir(ctx context.Context, dir string) error { return d.do(ctx, dir, os.Remove) }

func (d Dir) MakeDir(ctx context.Context, dir string) error {
	if dir == "." {
		return os.MkdirAll(string(d), 0o700)
	}
	return d.do(ctx, dir, func(path string) error { return os.Mkdir(path, 0o700) })
}

// Space reports a constant TiB, half of it free.
func (d Dir) Space(ctx context.Context) (total, free uint64, err error) {
	_, err = d.Stat(ctx, ".")
	return 1 << 40, 1 << 39, err
}

func (Dir) Close() {}
