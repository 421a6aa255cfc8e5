//go:build linux || darwin || freebsd

package client

import (
	"errors"
	"io"
	"math"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// withHoles makes a sparse.Mapped of a regular file.
func withHoles(file io.ReaderAt) io.ReaderAt {
	if f, ok := file.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return &mappedFile{File: f}
		}
	}
	return file
}

// mappedFile asks the file system for the holes of a file.
type mappedFile struct {
	*os.File
	mu sync.Mutex // guards the file's position; the body of a failed request may still be read
}

// NextData implements sparse.Mapped. It does not change the file's position. If
// the system cannot find holes, everything counts as data.
func (f *mappedFile) NextData(at uint64) (start, length uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	position, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return at, math.MaxInt64
	}
	defer f.Seek(position, io.SeekStart)
	data, err := f.Seek(int64(at), unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) { // no more data; the file may have been truncated
		if size, err := f.Seek(0, io.SeekEnd); err == nil {
			return uint64(size), 0
		}
	}
	if err != nil {
		return at, math.MaxInt64
	}
	hole, err := f.Seek(data, unix.SEEK_HOLE)
	if err != nil || hole <= data {
		return at, math.MaxInt64
	}
	return uint64(data), uint64(hole - data)
}
