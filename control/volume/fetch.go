package volume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/outbound"
	"ringo/control/task"
	"ringo/internal/locked"
	"ringo/internal/panics"
	"ringo/node/errdefs"
	"ringo/storage/share/readahead"
)

// fetchBytes is the host memory that a fetch reserves. It is separate from its task's memory, because a fetch can
// outlive its task.
const fetchBytes = 2<<20 + readahead.HeapBytes

// Fetches creates volumes from files that the node reads from web servers and shares.
//
// An interruption ends the task, but not the fetch. The unfinished volume, and the state of the decompressor and
// checksum, are kept for uploadIdle. Repeating the request within that time resumes the fetch, whatever the
// image's format. A restart of the node discards this state.
type Fetches struct {
	*openFetches
	uploads *Uploads
	dial    outbound.Dialer
}

// openFetches holds the running and the interrupted fetches. It belongs to the Manager, because an upload or a new
// volume discards an interrupted fetch of the same name.
type openFetches struct {
	mu  sync.Mutex
	all map[string]*fetch // by volume
}

// fetch is one transfer, which runs on a goroutine of its own.
type fetch struct {
	request     v1.Fetch
	cancel      context.CancelFunc
	task        atomic.Pointer[task.Task] // the task that currently shows its progress
	interrupted chan error
	resume      chan struct{}
	done        chan struct{} // closed when err is set
	err         error

	expiry *time.Timer // set while it is interrupted; guarded by openFetches.mu
}

// NewFetches returns the operations that fetch into the volumes of u.
func NewFetches(u *Uploads, dial outbound.Dialer) *Fetches {
	return &Fetches{openFetches: &u.volumes.fetches, uploads: u, dial: dial}
}

// Start starts a task that begins or resumes a fetch.
func (s *Fetches) Start(user string, q v1.Fetch) (*task.Task, error) {
	if err := s.checkFetch(&q); err != nil {
		return nil, err
	}
	var f *fetch
	running := false
	locked.Do(&s.mu, func() {
		f = s.all[q.Volume]
		running = f != nil && f.expiry == nil
	})
	if running {
		return nil, errFetching(q.Volume)
	}
	if f == nil {
		if err := s.uploads.volumes.Vacant(q.Volume); err != nil {
			return nil, err
		}
	}
	return s.uploads.volumes.tasks.Start(user, "fetch "+q.Volume, 0, func(ctx context.Context, t *task.Task) error { return s.Run(ctx, t, q) })
}

func errFetching(full string) error {
	return errcode.Conflict.New("there is a fetch to "+full+" already", "wait for its task, or cancel it")
}

// Run begins or resumes a fetch within the caller's task t, and waits until it ends or is interrupted.
func (s *Fetches) Run(ctx context.Context, t *task.Task, q v1.Fetch) error {
	if err := s.checkFetch(&q); err != nil {
		return err
	}
	s.discard(q.Volume, &q)
	f, err := s.attach(t, q)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, f.cancel)()
	select {
	case <-f.done:
		return f.err
	case err := <-f.interrupted:
		s.mu.Lock()
		defer s.mu.Unlock()
		f.expiry = time.AfterFunc(uploadIdle, f.cancel)
		return errcode.PeerFailed.New(advice.Text(err), "the same request continues it within an hour")
	}
}

// attach resumes the interrupted fetch for the same request, or starts a new one. The fetch reports its progress
// to t.
func (s *Fetches) attach(t *task.Task, q v1.Fetch) (*fetch, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.all[q.Volume]; f != nil {
		if f.request != q || f.expiry == nil || !f.expiry.Stop() {
			return nil, errFetching(q.Volume)
		}
		f.expiry = nil
		f.task.Store(t)
		f.resume <- struct{}{}
		return f, nil
	}
	if len(s.all) >= maxUploads {
		return nil, errcode.TooMany.New(fmt.Sprintf("%d fetches are running or interrupted already", maxUploads), "wait for the end of one")
	}
	if err := fault.Reserve(s.uploads.heap, fetchBytes, "a fetch"); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	f := &fetch{request: q, cancel: cancel, interrupted: make(chan error), resume: make(chan struct{}, 1), done: make(chan struct{})}
	f.task.Store(t)
	s.all[q.Volume] = f
	panics.Go(func() {
		defer s.end(f)
		f.err = s.transfer(ctx, f)
	})
	return f, nil
}

// end releases a fetch's resources, and turns a panic into its error. The fetch's goroutine defers it.
func (s *Fetches) end(f *fetch) {
	if p := recover(); p != nil {
		f.err = fmt.Errorf("%w: %v", errdefs.ErrInternal, p)
		s.uploads.volumes.node.Log.Panic("the fetch of "+f.request.Volume, p)
	}
	f.cancel()
	s.uploads.heap.Give(fetchBytes)
	s.uploads.volumes.changed(f.request.Volume)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, f.request.Volume)
	if f.expiry != nil {
		f.expiry.Stop()
	}
	close(f.done)
}

// Discard ends the interrupted fetch to a volume, if there is one.
func (s *openFetches) Discard(full string) { s.discard(full, nil) }

// discard ends the interrupted fetch to a volume, unless its request equals same. same may be nil.
func (s *openFetches) discard(full string, same *v1.Fetch) {
	var f *fetch
	stale := false
	locked.Do(&s.mu, func() {
		f = s.all[full]
		stale = f != nil && f.expiry != nil && (same == nil || f.request != *same)
		if stale {
			f.expiry.Stop()
		}
	})
	if stale {
		f.cancel()
		<-f.done
	}
}

// Close cancels all fetches.
func (s *Fetches) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.all {
		f.cancel()
	}
}

func (s *Fetches) transfer(ctx context.Context, f *fetch) error {
	q := f.request
	p, _, err := s.uploads.volumes.node.Pools.Volume(q.Volume)
	if err != nil {
		return err
	}
	from, err := s.open(ctx, q)
	if err != nil {
		return sourceError(err)
	}
	defer from.close()
	if _, free := p.Space(); from.size > free {
		return errcode.NoSpace.Errorf("the file has %s, and the pool has %dM free", bundle.FormatSize(from.size), free>>20)
	}
	file := v1.NewUpload{Volume: q.Volume, Size: from.size, Format: q.Format, Checksum: q.Checksum}
	return s.uploads.store(ctx, file, patientReader{ctx, f, from}, func(done, total uint64) { f.task.Load().Progress(done, total) }, func(string) {})
}

// sourceError attributes an error without a code to the server that has the file.
func sourceError(err error) error {
	switch {
	case err == io.EOF || errors.Is(err, context.Canceled) || fault.Describe("", err).Code != errcode.Internal:
		return err
	case errors.Is(err, fs.ErrNotExist):
		return errcode.NotFound.New(advice.Text(err), "")
	}
	return errcode.PeerFailed.New(advice.Text(err), "")
}

// patientReader reads a fetch's source. After an interruption it blocks until the fetch is resumed.
type patientReader struct {
	ctx   context.Context
	fetch *fetch
	from  io.Reader
}

func (r patientReader) Read(p []byte) (int, error) {
	for {
		n, err := r.from.Read(p)
		if err == nil || n > 0 {
			return n, nil
		} else if !isInterruption(err) {
			return 0, sourceError(err)
		}
		select {
		case r.fetch.interrupted <- err:
		case <-r.ctx.Done():
		}
		select {
		case <-r.fetch.resume:
		case <-r.ctx.Done():
			return 0, r.ctx.Err()
		}
	}
}
