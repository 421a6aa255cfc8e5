package nfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"sync"
	"sync/atomic"

	"ringo/storage/nfs/proto"
	"ringo/storage/share"
)

// writeAttempts is how many times a file is sent to a server that keeps losing its cache.
const writeAttempts = 4

var errNoProgress = errors.New("the server takes or gives no data")

// file implements share.File.
type file struct {
	folder
	name   string
	info   share.Info
	handle atomic.Pointer[proto.Handle]
}

func (f folder) Open(ctx context.Context, name string) (share.File, error) {
	h, a, err := f.find(ctx, name)
	if err != nil {
		return nil, err
	}
	if a.Type != proto.Regular {
		return nil, fmt.Errorf("%q is not a regular file", name)
	}
	open := &file{folder: f, name: name, info: infoOf(path.Base(name), a)}
	open.handle.Store(&h)
	_, err = open.ReadAt(ctx, make([]byte, 1), 0) // only a read reveals that permission is missing
	if err != nil && err != io.EOF {
		return nil, err
	}
	return open, nil
}

func (f *file) Info() share.Info { return f.info }
func (f *file) Close()           {}

func (f *file) ReadAt(ctx context.Context, p []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, fs.ErrInvalid
	}
	var mu sync.Mutex
	n := len(p)
	err := share.InChunks(n, f.Current().chunk, func(from, to int) error {
		return f.do(ctx, repeatable, func(ctx context.Context, m *Mount) error {
			got, err := f.read(ctx, m, p[from:to], uint64(offset)+uint64(from))
			mu.Lock()
			defer mu.Unlock()
			if err == nil && from+got < to {
				n = min(n, from+got)
			}
			return err
		})
	})
	switch {
	case err != nil:
		return 0, named(f.name, err)
	case n < len(p):
		return n, io.EOF
	}
	return n, nil
}

// read fills p, unless the file ends first.
func (f *file) read(ctx context.Context, m *Mount, p []byte, offset uint64) (n int, err error) {
	for end, renewed := false, false; n < len(p) && !end; {
		var got int
		got, end, err = m.Read(ctx, *f.handle.Load(), p[n:min(len(p), n+m.chunk)], offset+uint64(n))
		n += got
		switch {
		case proto.StatusOf(err).HandleLost() && !renewed:
			renewed, err = true, f.renew(ctx, m)
			if err != nil {
				return 0, err
			}
		case err != nil:
			return 0, err
		case got == 0 && !end:
			return 0, errNoProgress
		}
	}
	return n, nil
}

// renew looks the file up again, since some servers change their handles when they restart.
func (f *file) renew(ctx context.Context, m *Mount) error {
	h, a, err := m.Walk(ctx, f.name)
	if err != nil {
		return err
	}
	if int64(a.Size) != f.info.Size || !a.Modified.Equal(f.info.Modified) {
		return fmt.Errorf("%q was replaced on the server while it was open", f.name)
	}
	f.handle.Store(&h)
	return nil
}

func (f folder) WriteFile(ctx context.Context, name string, data []byte) error {
	var h proto.Handle
	err := f.change(ctx, name, func(ctx context.Context, m *Mount, dir proto.Handle, base string) (err error) {
		h, err = m.Create(ctx, dir, base)
		return err
	})
	for attempt, stored := 0, len(data) == 0; err == nil && !stored; attempt++ {
		if attempt == writeAttempts {
			return fmt.Errorf("%q: the server keeps losing the data in its cache", name)
		}
		stored, err = f.store(ctx, h, data)
		err = named(name, err)
	}
	return err
}

// store writes data and commits it. It reports false if the write verifier has changed meanwhile, since the server may
// then have lost a part.
func (f folder) store(ctx context.Context, h proto.Handle, data []byte) (stored bool, err error) {
	var mu sync.Mutex
	verifiers, chunk := map[uint64]bool{}, f.Current().chunk
	err = share.InChunks(len(data), chunk, func(from, to int) error {
		return f.do(ctx, repeatable, func(ctx context.Context, m *Mount) error {
			for from < to {
				w, err := m.Write(ctx, h, data[from:min(to, from+m.chunk)], uint64(from), len(data) <= chunk)
				if err != nil || w.Count == 0 {
					return cmp.Or(err, errNoProgress)
				}
				mu.Lock()
				from += w.Count
				if !w.Stable && len(verifiers) < 2 {
					verifiers[w.Verifier] = true
				}
				mu.Unlock()
			}
			return nil
		})
	})
	if err != nil || len(verifiers) == 0 {
		return true, err
	}
	err = f.do(ctx, repeatable, func(ctx context.Context, m *Mount) error {
		verifier, err := m.Commit(ctx, h)
		stored = len(verifiers) == 1 && verifiers[verifier]
		return err
	})
	return stored, err
}
