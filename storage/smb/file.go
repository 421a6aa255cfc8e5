package smb

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"sync"
	"sync/atomic"

	"ringo/storage/share"
	"ringo/storage/smb/wire"
)

// writeAttempts is how many times a file is sent to a server that keeps restarting.
const writeAttempts = 4

// file implements share.File. It opens its name again on each new connection.
type file struct {
	folder
	name    string
	access  wire.Access
	info    share.Info
	opening chan struct{} // a mutex, held while the file is reopened
	handle  atomic.Pointer[wire.File]
	closed  atomic.Bool
}

func (f folder) newFile(name string, access wire.Access) *file {
	return &file{folder: f, name: name, access: access, opening: make(chan struct{}, 1)}
}

func (f folder) Open(ctx context.Context, name string) (share.File, error) {
	open := f.newFile(name, wire.ReadData)
	err := open.use(ctx, func(_ context.Context, h *wire.File) error {
		open.info = h.Info
		return nil
	})
	if err != nil {
		return nil, err
	}
	open.info.Name = path.Base(name)
	return open, nil
}

func (f *file) Info() share.Info { return f.info }

// Close waits briefly for the server to close the file, since nobody can replace the file until then.
func (f *file) Close() {
	ctx, cancel := context.WithTimeout(f.Life(), conflictTime)
	defer cancel()
	_ = f.close(ctx)
}

func (f *file) close(ctx context.Context) error {
	f.closed.Store(true)
	if h := f.handle.Swap(nil); h != nil {
		return h.Close(ctx)
	}
	return nil
}

// use runs an operation on the file's handle. The operation must be safe to repeat.
func (f *file) use(ctx context.Context, operation func(context.Context, *wire.File) error) error {
	return f.named(ctx, f.name, func(ctx context.Context, m *mount) error {
		h, err := f.on(ctx, m)
		if err != nil {
			return err
		}
		return operation(ctx, h)
	})
}

// on returns the file's handle on a connection, and reopens the file if the connection is new.
func (f *file) on(ctx context.Context, m *mount) (*wire.File, error) {
	select {
	case f.opening <- struct{}{}:
		defer func() { <-f.opening }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	old := f.handle.Load()
	switch {
	case f.closed.Load():
		return nil, fs.ErrClosed
	case old != nil && old.Conn == m.Conn:
		return old, nil
	}
	h, err := f.open(ctx, m, f.name, f.access, wire.Existing|wire.NoFolder)
	if err != nil {
		return nil, err
	}
	if old != nil && f.access == wire.ReadData && (h.Info.Size != old.Info.Size || !h.Info.Modified.Equal(old.Info.Modified)) {
		_ = h.Close(ctx)
		return nil, fmt.Errorf("%q was replaced on the server while it was open", f.name)
	}
	f.handle.Store(h)
	if f.closed.Load() {
		_ = f.close(ctx)
		return nil, fs.ErrClosed
	}
	return h, nil
}

func (f *file) ReadAt(ctx context.Context, p []byte, offset int64) (int, error) {
	if offset < 0 || offset > math.MaxInt64-int64(len(p)) {
		return 0, fs.ErrInvalid
	}
	var mu sync.Mutex
	n := len(p)
	err := share.InChunks(n, wire.Chunk, func(from, to int) error {
		if offset+int64(from) < f.info.Size { // a large buffer for a small file costs no requests
			err := f.use(ctx, func(ctx context.Context, h *wire.File) (err error) {
				for got := 0; from < to && offset+int64(from) < f.info.Size && err == nil; from += got {
					got, err = h.Read(ctx, p[from:to], offset+int64(from))
				}
				return err
			})
			if err != nil && err != io.EOF {
				return err
			}
		}
		mu.Lock()
		defer mu.Unlock()
		if from < to {
			n = min(n, from)
		}
		return nil
	})
	switch {
	case err != nil:
		return 0, err
	case n < len(p):
		return n, io.EOF
	}
	return n, nil
}

func (f folder) WriteFile(ctx context.Context, name string, data []byte) error {
	w := f.newFile(name, wire.WriteData)
	defer w.close(ctx)
	err := f.change(ctx, func(ctx context.Context, m *mount) error {
		h, err := f.open(ctx, m, name, w.access, wire.New|wire.NoFolder)
		w.handle.Store(h)
		return err
	}, name)
	for attempt, stored := 0, false; err == nil && !stored; attempt++ {
		if attempt == writeAttempts {
			return fmt.Errorf("%w: %q: it keeps ending the connection", share.ErrUnreachable, name)
		}
		stored, err = w.store(ctx, data)
	}
	return err
}

// store writes data and flushes it. It reports false if the connection has changed meanwhile, since the server may then
// have restarted and lost a part.
func (f *file) store(ctx context.Context, data []byte) (stored bool, err error) {
	first := f.handle.Load()
	err = share.InChunks(len(data), wire.Chunk, func(from, to int) error {
		return f.use(ctx, func(ctx context.Context, h *wire.File) error { return h.Write(ctx, data[from:to], int64(from)) })
	})
	if err != nil {
		return false, err
	}
	err = f.use(ctx, func(ctx context.Context, h *wire.File) error {
		stored = h == first
		return h.Flush(ctx)
	})
	return stored, err
}
