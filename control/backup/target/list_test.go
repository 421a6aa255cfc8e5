package target

import (
	"context"
	"fmt"
	"io/fs"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// distantFiles takes four round trips to read a directory, as SFTP does, and limits the entries of an operation.
type distantFiles struct {
	fileSystem
	dirs map[string][]fs.FileInfo
	left atomic.Int64
}

func (f *distantFiles) readDir(dir string) ([]fs.FileInfo, error) {
	time.Sleep(4 * 50 * time.Millisecond)
	if f.left.Add(-int64(len(f.dirs[dir]))) < 0 {
		return nil, errTooLong
	}
	return f.dirs[dir], nil
}

func TestManyDirectoriesAreListedAtOnce(t *testing.T) {
	entry := func(name string, mode fs.FileMode) fs.FileInfo {
		info, _ := fstest.MapFS{name: {Mode: mode}}.Stat(name)
		return info
	}
	for _, c := range []struct{ dirs, files int }{{10_000, 2}, {20, 4096}} {
		synctest.Test(t, func(t *testing.T) {
			dirs, files := map[string][]fs.FileInfo{}, []fs.FileInfo{}
			for i := range c.files {
				files = append(files, entry(fmt.Sprint(i), 0))
			}
			for i := range c.dirs {
				dirs["top"], dirs[fmt.Sprint("top/", i)] = append(dirs["top"], entry(fmt.Sprint(i), fs.ModeDir)), files
			}
			s := &fileStore{use: func(_ context.Context, _ int, operation func(fileSystem) error) error {
				f := &distantFiles{dirs: dirs}
				f.left.Store(MaxDirectory)
				return operation(f)
			}}
			began, count := time.Now(), 0
			require.NoError(t, s.List(t.Context(), "top", func(Object) error {
				count++
				return nil
			}))
			require.Equal(t, c.dirs*c.files, count)
			require.Less(t, time.Since(began), 50*time.Second)
		})
	}
}
