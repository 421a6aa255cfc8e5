package smb

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"ringo/storage/share"
	"ringo/storage/smb/wire"
)

// change runs an operation, which it never repeats, and then flushes the parent folders of the names. It opens these
// folders first. That also tests an idle connection before the operation is sent.
func (f folder) change(ctx context.Context, operation func(context.Context, *mount) error, names ...string) error {
	var dirs []string
	for _, name := range names {
		if !valid(name) || name == "." {
			return fmt.Errorf("%q: %w", name, fs.ErrInvalid)
		}
		dirs = append(dirs, path.Dir(name))
	}
	dirs = slices.Compact(dirs)
	return f.named(ctx, names[0], func(ctx context.Context, m *mount) error {
		var open []*wire.File
		for _, dir := range dirs {
			switch h, err := f.open(ctx, m, dir, wire.WriteData, wire.Existing|wire.Folder); {
			case err == nil:
				defer h.Close(ctx)
				open = append(open, h)
			case !errors.Is(err, fs.ErrPermission): // without permission for the folder, the operation may still succeed
				return err
			}
		}
		if err := operation(ctx, m); err != nil {
			return unrepeatable(f.explainChange(m, err))
		}
		for _, h := range open {
			// Some servers refuse to flush a folder, and their statuses differ. So only a lost connection or a storage
			// error counts.
			switch err := h.Flush(ctx); {
			case wire.StatusOf(err).Later():
				return unrepeatable(fmt.Errorf("%w: %v", wire.ErrLost, err))
			case wire.StatusOf(err) == 0 && err != nil || errors.Is(err, share.ErrMedium) || errors.Is(err, share.ErrNoSpace):
				return unrepeatable(err)
			}
		}
		return nil
	})
}

// alter opens a name, applies an operation to it, and closes it.
func (f folder) alter(ctx context.Context, access wire.Access, mode wire.Mode, operation func(context.Context, *wire.File) error, names ...string) error {
	return f.change(ctx, func(ctx context.Context, m *mount) error {
		h, err := f.open(ctx, m, names[0], access, mode)
		if err != nil {
			return err
		}
		err = operation(ctx, h)
		closed := h.Close(ctx)
		if err == nil {
			return closed
		}
		return err
	}, names...)
}

func (f folder) MakeDir(ctx context.Context, dir string) error {
	if dir != "." {
		return f.alter(ctx, 0, wire.New|wire.Folder, func(context.Context, *wire.File) error { return nil }, dir)
	}
	top, made := folder{f.connection, "."}, "."
	for name := range strings.SplitSeq(f.root, "/") {
		made = path.Join(made, name)
		_, err := top.Stat(ctx, made)
		if errors.Is(err, fs.ErrNotExist) && made != "." {
			err = top.MakeDir(ctx, made)
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

func remove(ctx context.Context, h *wire.File) error { return h.Delete(ctx) }

func (f folder) Remove(ctx context.Context, name string) error {
	return f.alter(ctx, wire.Delete, wire.Existing|wire.NoFolder, remove, name)
}

func (f folder) RemoveDir(ctx context.Context, dir string) error {
	return f.alter(ctx, wire.Delete, wire.Existing|wire.Folder, remove, dir)
}

func (f folder) Rename(ctx context.Context, from, to string, exclusive bool) error {
	return f.alter(ctx, wire.Delete, wire.Existing, func(ctx context.Context, h *wire.File) error {
		// Access is denied while somebody reads the file that is to be replaced.
		return patiently(ctx, func() error { return h.Rename(ctx, f.path(to), !exclusive) }, wire.ErrSharingViolation, wire.ErrAccessDenied)
	}, from, to)
}
