package smb

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"ringo/internal/wait"
	"ringo/storage/share"
	"ringo/storage/smb/wire"
)

// conflictTime is the longest pause before a request is repeated that conflicts with another client's open file.
const conflictTime = 400 * time.Millisecond

// folder implements share.FS.
type folder struct {
	*connection
	root string // below the share, with slashes
}

// Open returns the folder of a share. It connects when it is first used.
func Open(c share.Config) (share.FS, error) {
	s, err := newServer(c)
	name, root, _ := strings.Cut(strings.TrimPrefix(c.Path, "/"), "/")
	switch root = path.Clean(root); {
	case err != nil:
		return nil, err
	case name == "":
		return nil, errors.New("the URL has no share; expected smb://USER@HOST/SHARE")
	case !valid(name) || !valid(root):
		return nil, errors.New("the URL's path has one of " + reserved + ", which SMB does not allow")
	}
	return folder{newConnection(s, name), root}, nil
}

// reserved are the characters that separate folders and streams, or are wildcards.
const reserved = `\:*?"<>|`

func valid(name string) bool {
	return fs.ValidPath(name) && len(name) <= maxText && !strings.ContainsAny(name, reserved+"\x00")
}

// path returns a name as the server knows it.
func (f folder) path(name string) string {
	if name = path.Join(f.root, name); name == "." {
		return ""
	}
	return strings.ReplaceAll(name, "/", `\`)
}

// named checks a name, and runs an operation. If the operation fails with an error about that file, named prefixes the
// error with the name.
func (f folder) named(ctx context.Context, name string, operation func(context.Context, *mount) error) error {
	if !valid(name) {
		return fmt.Errorf("%q: %w", name, fs.ErrInvalid)
	}
	err := f.do(ctx, operation)
	if wire.StatusOf(err) == 0 || name == "." {
		return err
	}
	return fmt.Errorf("%q: %w", name, err)
}

// patiently repeats a request for a moment while it fails with one of the given statuses.
func patiently(ctx context.Context, request func() error, conflicts ...wire.Status) error {
	for pause := share.FirstPause; ; pause *= 2 {
		err := request()
		if pause > conflictTime || !slices.Contains(conflicts, wire.StatusOf(err)) || !wait.Sleep(ctx, pause) {
			return err
		}
	}
}

func (f folder) open(ctx context.Context, m *mount, name string, access wire.Access, mode wire.Mode) (h *wire.File, err error) {
	err = patiently(ctx, func() error {
		h, err = m.Open(ctx, f.path(name), access, mode)
		return err
	}, wire.ErrSharingViolation, wire.ErrDeletePending)
	if errors.Is(err, wire.ErrAccessDenied) && access&^wire.ReadData == 0 && mode&wire.New == 0 {
		err = fmt.Errorf("%w; let %s read it in its permissions on the NAS", err, f.who())
	}
	return h, err
}

// inspect opens a name, and runs an operation on it. The operation must be safe to repeat.
func (f folder) inspect(ctx context.Context, name string, access wire.Access, mode wire.Mode, operation func(context.Context, *wire.File) error) error {
	return f.named(ctx, name, func(ctx context.Context, m *mount) error {
		h, err := f.open(ctx, m, name, access, wire.Existing|mode)
		if err != nil {
			return err
		}
		defer h.Close(ctx)
		return operation(ctx, h)
	})
}

func (f folder) Stat(ctx context.Context, name string) (info share.Info, err error) {
	err = f.inspect(ctx, name, 0, 0, func(_ context.Context, h *wire.File) error {
		info = h.Info
		return nil
	})
	info.Name = path.Base(name)
	return info, err
}

func (f folder) Space(ctx context.Context) (total, free uint64, err error) {
	err = f.inspect(ctx, ".", 0, wire.Folder, func(ctx context.Context, h *wire.File) (err error) {
		total, free, err = h.Space(ctx)
		return err
	})
	return total, free, err
}

// maxSkipped is how many unusable names a folder may have, so that its listing ends.
const maxSkipped = 1 << 16

func (f folder) ReadDir(ctx context.Context, dir string, limit int) (all []share.Info, err error) {
	err = f.inspect(ctx, dir, wire.ReadData, wire.Folder, func(ctx context.Context, h *wire.File) error {
		all = nil
		for dots, skipped := 0, 0; ; {
			some, err := h.List(ctx)
			if err == io.EOF {
				return nil
			} else if err != nil {
				return err
			}
			for _, i := range some {
				switch {
				case (i.Name == "." || i.Name == "..") && dots < 2:
					dots++
				case i.Name == "." || i.Name == ".." || skipped == maxSkipped:
					return wire.ErrMalformed
				case !fs.ValidPath(i.Name) || strings.ContainsAny(i.Name, "/\\\x00"): // no path can reach it
					skipped++
				case len(all) >= limit:
					return share.ErrTooMany
				default:
					all = append(all, i)
				}
			}
		}
	})
	return all, err
}
