package nfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"ringo/storage/nfs/proto"
	"ringo/storage/share"
)

// folder implements share.FS.
type folder struct{ *connection }

// Open returns the folder of a share. It connects when it is first used.
func Open(c share.Config) (share.FS, error) { return folder{newConnection(c)}, nil }

func infoOf(name string, a proto.Attr) share.Info {
	return share.Info{Name: name, Size: int64(a.Size), Modified: a.Modified, Dir: a.Type == proto.Directory, Regular: a.Type == proto.Regular}
}

// named prefixes an error with the name of the file, if the error is about that file.
func named(name string, err error) error {
	if proto.StatusOf(err) == 0 || name == "." || errors.Is(err, share.ErrRefused) {
		return err
	}
	return fmt.Errorf("%q: %w", name, err)
}

// at looks a name up, and runs an operation on its handle. The operation must be safe to repeat.
func (f folder) at(ctx context.Context, name string, operation func(context.Context, *Mount, proto.Handle, proto.Attr) error) error {
	if !fs.ValidPath(name) {
		return fmt.Errorf("%q: %w", name, fs.ErrInvalid)
	}
	return named(name, f.do(ctx, repeatable, func(ctx context.Context, m *Mount) error {
		h, a, err := m.Walk(ctx, name)
		if err == nil && a.Type == 0 {
			a, err = m.Attr(ctx, h)
		}
		if err != nil {
			return err
		}
		return operation(ctx, m, h, a)
	}))
}

// find returns the handle of a name.
func (f folder) find(ctx context.Context, name string) (found proto.Handle, attr proto.Attr, err error) {
	err = f.at(ctx, name, func(_ context.Context, _ *Mount, h proto.Handle, a proto.Attr) error {
		found, attr = h, a
		return nil
	})
	return found, attr, err
}

// parent returns the handle of the directory that contains a name. The lookup also tests an idle connection, before the
// caller sends a request that must not be repeated.
func (f folder) parent(ctx context.Context, name string) (proto.Handle, error) {
	if !fs.ValidPath(name) || name == "." {
		return "", fmt.Errorf("%q: %w", name, fs.ErrInvalid)
	}
	dir, _, err := f.find(ctx, path.Dir(name))
	return dir, err
}

// change runs an operation on an entry of a directory. It does not repeat a request that may have taken effect.
func (f folder) change(ctx context.Context, name string, operation func(ctx context.Context, m *Mount, dir proto.Handle, base string) error) error {
	dir, err := f.parent(ctx, name)
	if err != nil {
		return err
	}
	return named(name, f.do(ctx, once, func(ctx context.Context, m *Mount) error { return operation(ctx, m, dir, path.Base(name)) }))
}

func (f folder) Stat(ctx context.Context, name string) (share.Info, error) {
	_, a, err := f.find(ctx, name)
	return infoOf(path.Base(name), a), err
}

func (f folder) ReadDir(ctx context.Context, dir string, limit int) (all []share.Info, err error) {
	err = f.at(ctx, dir, func(ctx context.Context, m *Mount, h proto.Handle, _ proto.Attr) error {
		entries, listed := m.List(ctx, h, limit)
		all = nil
		for _, e := range entries {
			var err error
			if e.Type == 0 {
				_, e.Attr, err = m.Lookup(ctx, h, e.Name)
			}
			switch {
			case errors.Is(err, fs.ErrNotExist):
			case err == nil || errors.Is(err, fs.ErrPermission) || errors.Is(err, share.ErrRefused):
				all = append(all, infoOf(e.Name, e.Attr))
			default:
				return err
			}
		}
		return listed
	})
	return all, err
}

func (f folder) Space(ctx context.Context) (total, free uint64, err error) {
	err = f.at(ctx, ".", func(ctx context.Context, m *Mount, h proto.Handle, _ proto.Attr) (err error) {
		total, free, err = m.Space(ctx, h)
		return err
	})
	return total, free, err
}

func (f folder) MakeDir(ctx context.Context, dir string) error {
	if dir == "." {
		return f.do(ctx, repeatable, func(ctx context.Context, m *Mount) error { return m.MakeFolder(ctx) })
	}
	return f.change(ctx, dir, func(ctx context.Context, m *Mount, dir proto.Handle, base string) error {
		return m.MakeDir(ctx, dir, base)
	})
}

func (f folder) remove(ctx context.Context, name string, kind proto.Type) error {
	return f.change(ctx, name, func(ctx context.Context, m *Mount, dir proto.Handle, base string) error {
		return m.Remove(ctx, dir, base, kind)
	})
}

func (f folder) Remove(ctx context.Context, name string) error {
	return f.remove(ctx, name, proto.Regular)
}

func (f folder) RemoveDir(ctx context.Context, dir string) error {
	return f.remove(ctx, dir, proto.Directory)
}

func (f folder) Rename(ctx context.Context, from, to string, exclusive bool) error {
	if exclusive {
		if err := f.renameByLink(ctx, from, to); !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, proto.ErrPerm) {
			return err
		}
		// The file system has no hard links, so the check and the rename are separate steps.
		if _, _, err := f.find(ctx, to); err == nil {
			return named(to, proto.ErrExist)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	toDir, err := f.parent(ctx, to)
	if err != nil {
		return err
	}
	return f.change(ctx, from, func(ctx context.Context, m *Mount, dir proto.Handle, base string) error {
		return m.Rename(ctx, dir, base, toDir, path.Base(to))
	})
}

func (f folder) renameByLink(ctx context.Context, from, to string) error {
	file, _, err := f.find(ctx, from)
	if err != nil {
		return err
	}
	err = f.change(ctx, to, func(ctx context.Context, m *Mount, dir proto.Handle, base string) error {
		return m.Link(ctx, file, dir, base)
	})
	if err != nil {
		return err
	}
	return f.Remove(ctx, from)
}
