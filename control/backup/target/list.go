package target

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"

	"ringo/internal/panics"
)

const (
	// maxDepth is how many directories a listing descends.
	maxDepth = 4
	// A listing reads directories in batches, whose requests share a connection and overlap.
	batchDirs, parallelBatches = 16, maxSessions
)

func (s *fileStore) List(ctx context.Context, dir string, f func(Object) error) error {
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	return describe(s, "list", dir, s.walk(ctx, []string{cmp.Or(dir, ".")}, maxDepth, f))
}

// walk calls visit for each file in dirs and their subdirectories, down to depth levels.
func (s *fileStore) walk(ctx context.Context, dirs []string, depth int, visit func(Object) error) error {
	for len(dirs) > 0 {
		batch := batchDirs
		if s.large.Load() {
			batch = 1
		}
		some := dirs[:min(len(dirs), batch*parallelBatches)]
		entries := make([][]fs.FileInfo, len(some))
		err := inParallel((len(some)+batch-1)/batch, func(i int) error {
			first, end := i*batch, min((i+1)*batch, len(some))
			return s.readDirs(ctx, some[first:end], entries[first:end])
		})
		if errors.Is(err, errTooLong) && min(batch, len(some)) > 1 {
			s.large.Store(true)
			continue
		} else if err != nil {
			return err
		}
		dirs = dirs[len(some):]
		var below []string
		for i, dir := range some {
			for _, e := range entries[i] {
				switch name := e.Name(); {
				case isForeign(name):
				case e.IsDir() && depth > 0:
					below = append(below, path.Join(dir, name))
				case e.Mode().IsRegular():
					if err := visit(Object{Name: path.Join(dir, name), Size: e.Size()}); err != nil {
						return err
					}
				}
			}
		}
		if err := s.walk(ctx, below, depth-1, visit); err != nil {
			return err
		}
	}
	return nil
}

// readDirs reads dirs into entries, in one operation. A missing directory counts as empty.
func (s *fileStore) readDirs(ctx context.Context, dirs []string, entries [][]fs.FileInfo) error {
	return s.use(ctx, 0, func(f fileSystem) error {
		return inParallel(len(dirs), func(i int) (err error) {
			if entries[i], err = f.readDir(dirs[i]); errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			return err
		})
	})
}

// isForeign reports whether a directory entry should be ignored: its name is invalid, or it is a system entry of
// Linux, Windows or a Synology NAS.
func isForeign(name string) bool {
	return name == "" || name[0] == '.' || name[0] == '$' || strings.ContainsAny(name, `/\`) ||
		name == "lost+found" || name == "System Volume Information" || name == "@eaDir"
}

// inParallel calls f(0) to f(n-1) concurrently, and returns the error with the lowest index.
func inParallel(n int, f func(i int) error) error {
	errs := make([]error, n)
	var running panics.Group
	for i := range n {
		running.Go(func() { errs[i] = guarded(func() error { return f(i) }) })
	}
	running.Wait()
	return cmp.Or(errs...)
}
