package target

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"sync/atomic"
	"time"
)

// fileSystem is a directory tree on this machine or on a server. Names are relative to its root.
type fileSystem interface {
	// create makes a new file, and its content durable.
	create(name string, data []byte) error
	read(name string, offset int64, p []byte) (int, error)
	// rename fails if it is exclusive and the new name is taken.
	rename(from, to string, exclusive bool) error
	// remove takes a file, and removeDir an empty directory.
	remove(name string) error
	removeDir(dir string) error
	stat(name string) (fs.FileInfo, error)
	readDir(dir string) ([]fs.FileInfo, error)
	makeDir(dir string) error
	makeRoot() error
	// syncDir makes the names in a directory durable, if the file system can.
	syncDir(dir string) error
}

// fileStore keeps each object in a file.
type fileStore struct {
	name string
	// use runs an operation that transfers the given number of bytes. It may retry the operation.
	use   func(ctx context.Context, bytes int, operation func(fileSystem) error) error
	close func()
	// large is set once a batch of directories has exceeded the limit on entries. From then on, directories are
	// read one per batch.
	large atomic.Bool
}

func (s *fileStore) Lock() time.Duration { return 0 }
func (s *fileStore) String() string      { return s.name }
func (s *fileStore) Close()              { s.close() }

func (s *fileStore) Versions(context.Context, string) ([]string, error) { return nil, nil }

func (s *fileStore) Extend(context.Context, string, time.Time) error {
	return fmt.Errorf("%s has no locks", s)
}

func (s *fileStore) Put(ctx context.Context, name string, data []byte, o PutOptions) error {
	return describe(s, "write", name, s.use(ctx, len(data), func(f fileSystem) error {
		err := putFile(f, name, data, o.Exclusive)
		// The directory is new, or a prune has just removed it or the temporary file.
		for try := 0; try < 3 && errors.Is(err, fs.ErrNotExist); try++ {
			if err = makeDirs(f, path.Dir(name), o.Exclusive); err == nil {
				err = putFile(f, name, data, o.Exclusive)
			}
		}
		return err
	}))
}

func putFile(f fileSystem, name string, data []byte, exclusive bool) error {
	temp := name + "." + strings.ToLower(rand.Text()[:8]) + TempSuffix
	err := f.create(temp, data)
	if err == nil {
		err = f.rename(temp, name, exclusive)
	}
	if err == nil {
		return f.syncDir(path.Dir(name))
	}
	_ = f.remove(temp) // else a prune does
	if exclusive && exists(f, name) {
		return ErrExists
	}
	return err
}

func exists(f fileSystem, name string) bool {
	_, err := f.stat(name)
	return err == nil
}

// makeDirs makes a directory with its parents. It makes the root only for a new repository: if the root
// has vanished, its file system may no longer be mounted.
func makeDirs(f fileSystem, dir string, root bool) error {
	switch {
	case dir == "." && root:
		return f.makeRoot()
	case dir == ".":
		_, err := f.stat(dir)
		return err
	case exists(f, dir):
		return nil
	}
	if err := makeDirs(f, path.Dir(dir), root); err != nil {
		return err
	}
	if err := f.makeDir(dir); err != nil && !exists(f, dir) {
		return err
	}
	return f.syncDir(path.Dir(dir))
}

func (s *fileStore) Get(ctx context.Context, name, _ string, offset int64, p []byte) (n int, err error) {
	err = s.use(ctx, len(p), func(f fileSystem) (err error) {
		switch n, err = f.read(name, offset, p); {
		case err == io.EOF:
			return nil
		case errors.Is(err, fs.ErrNotExist):
			return ErrNotFound
		}
		return err
	})
	return n, describe(s, "read", name, err)
}

func (s *fileStore) Delete(ctx context.Context, name string) error {
	return describe(s, "delete", name, s.use(ctx, 0, func(f fileSystem) error {
		dir := path.Dir(name)
		err := f.remove(name)
		if err == nil || errors.Is(err, fs.ErrNotExist) { // whoever has removed it may not have made that durable
			err = f.syncDir(dir)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for strings.Contains(dir, "/") && f.removeDir(dir) == nil {
			dir = path.Dir(dir)
		}
		return nil
	}))
}
