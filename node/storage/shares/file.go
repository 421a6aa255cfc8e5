package shares

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"ringo/api/errcode"
	"ringo/storage/share"
)

// ErrChanged says that a file is not the one that was first opened.
var ErrChanged = errcode.Conflict.New("the file was changed or replaced on the share", "")

// File reads a file of a share. After a failure it opens the file again, with the share's current settings.
// Any goroutine may use it.
type File struct {
	manager *Manager
	name    string
	verify  func(context.Context, share.File) error

	turn    chan struct{} // a mutex whose wait can be cancelled; guards current
	current *opened
}

// opened is a file with its share.
type opened struct {
	share.File
	fs    share.FS
	refs  atomic.Int32
	stale atomic.Bool
}

func (o *opened) release() {
	if o.refs.Add(-1) == 0 {
		go func() { // it may wait for the server
			o.File.Close()
			o.fs.Close()
		}()
	}
}

// open opens a file by its full name.
func (m *Manager) open(ctx context.Context, full string) (*opened, error) {
	name, path, _ := strings.Cut(full, "/")
	fs, err := m.Open(name, "")
	if err != nil {
		return nil, err
	}
	f, err := fs.Open(ctx, path)
	if err != nil {
		fs.Close()
		return nil, err
	}
	o := &opened{File: f, fs: fs}
	o.refs.Add(1)
	return o, nil
}

// newFile returns a file that is opened at its first read. verify checks, at each opening, that it is the expected
// file.
func (m *Manager) newFile(full string, verify func(context.Context, share.File) error) *File {
	return &File{manager: m, name: full, verify: verify, turn: make(chan struct{}, 1)}
}

// OpenFile opens a file by its full name, and returns its size. The caller closes it.
func (m *Manager) OpenFile(ctx context.Context, full string) (*File, uint64, error) {
	o, err := m.open(ctx, full)
	if err != nil {
		return nil, 0, err
	}
	first := o.Info()
	f := m.newFile(full, func(_ context.Context, again share.File) error {
		if now := again.Info(); now.Size != first.Size || !now.Modified.Equal(first.Modified) {
			return ErrChanged
		}
		return nil
	})
	f.current = o
	return f, uint64(max(first.Size, 0)), nil
}

func (f *File) acquire(ctx context.Context) (*opened, error) {
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if f.current != nil && f.current.stale.Load() {
		f.current.release()
		f.current = nil
	}
	if f.current == nil {
		o, err := f.manager.open(ctx, f.name)
		if err != nil {
			return nil, err
		}
		if err := f.verify(ctx, o); err != nil {
			o.release()
			return nil, err
		}
		f.current = o
	}
	f.current.refs.Add(1)
	return f.current, nil
}

// ReadAt fills p. If the server answers with an error, ReadAt reopens the file and tries once more, since the error may
// concern only the open handle.
func (f *File) ReadAt(ctx context.Context, p []byte, at uint64) error {
	for retried := false; ; retried = true {
		o, err := f.acquire(ctx)
		if err != nil {
			return err
		}
		if err = readFull(ctx, o, p, at); err != nil && ctx.Err() == nil {
			o.stale.Store(true)
		}
		o.release()
		if err == nil || retried || ctx.Err() != nil || IsOutage(err) {
			return err
		}
	}
}

// CheckUnchanged opens the file again, and fails unless it is still the expected one. Reads alone do not notice that
// somebody has written to the file.
func (f *File) CheckUnchanged(ctx context.Context) error {
	o, err := f.manager.open(ctx, f.name)
	if err != nil {
		return err
	}
	defer o.release()
	return f.verify(ctx, o)
}

func readFull(ctx context.Context, f share.File, p []byte, at uint64) error {
	switch n, err := f.ReadAt(ctx, p, int64(at)); {
	case n == len(p):
		return nil
	case err == nil || err == io.EOF:
		return fmt.Errorf("%w: it ends before byte %d", ErrChanged, at+uint64(len(p)))
	default:
		return err
	}
}

// Close closes the file. No read may be in flight.
func (f *File) Close() {
	if f.current != nil {
		f.current.release()
		f.current = nil
	}
}

// IsOutage reports whether an error concerns the whole share, and may be temporary. That includes a refusal, since a
// NAS refuses for a while after it starts.
func IsOutage(err error) bool {
	return errors.Is(err, share.ErrUnreachable) || errors.Is(err, share.ErrRefused)
}
