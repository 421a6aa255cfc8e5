package volume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/internal/limits"
	"ringo/memory/budget"
	"ringo/node/log"
	"ringo/storage/sparse"
)

const (
	maxUploads = limits.OpenUploads
	// uploadIdle is how long an upload waits for its client to come back.
	uploadIdle = time.Hour
)

// Uploads are resumable transfers of disk images. The data goes through a pipe to a task, which
// writes a volume that stays invisible until it is complete, and does not survive a restart before.
type Uploads struct {
	volumes *Manager
	heap    *budget.Account // for decompressors and converters

	mu  sync.Mutex // guards all
	all []*Upload
}

// Upload is one transfer.
type Upload struct {
	task   *task.Task
	in     *io.PipeWriter // takes a sparse stream
	idle   *time.Timer
	sender sync.Mutex // held while a part arrives

	mu sync.Mutex // guards v
	v  v1.Upload
}

// NewUploads makes an empty set of uploads.
func NewUploads(m *Manager, heap *budget.Account) *Uploads { return &Uploads{volumes: m, heap: heap} }

// Start begins an upload and its task.
func (s *Uploads) Start(user string, file v1.NewUpload) (*Upload, error) {
	full := file.Volume
	s.volumes.fetches.Discard(full)
	if err := s.volumes.Vacant(full); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) >= maxUploads {
		return nil, errcode.TooMany.New(fmt.Sprintf("%d uploads are open already", maxUploads), "end one, or give it up")
	}
	if slices.ContainsFunc(s.all, func(u *Upload) bool { return u.v.Volume == full }) {
		return nil, errcode.Conflict.New("there is an upload to "+full+" already", "resume it, or cancel it")
	}
	out, pipe := io.Pipe()
	u := &Upload{in: pipe, v: v1.Upload{ID: version.NewID(), Volume: full, Size: file.Size, Sparse: true, Expires: time.Now().Add(uploadIdle)}}
	t, err := s.volumes.tasks.Start(user, "upload "+full, file.Size, func(ctx context.Context, t *task.Task) error {
		defer s.remove(u)
		defer s.volumes.changed(full)
		// A sender that is blocked on the pipe gets the reason.
		stop := context.AfterFunc(ctx, func() { _ = out.CloseWithError(ctx.Err()) })
		defer stop()
		err := s.store(ctx, file, sparse.NewDecoder(out, file.Size), t.Progress, u.setFormat)
		_ = out.CloseWithError(err)
		return err
	})
	if err != nil {
		return nil, err
	}
	u.task = t
	u.v.Task = t.ID()
	u.idle = time.AfterFunc(uploadIdle, t.Cancel)
	s.all = append(s.all, u)
	return u, nil
}

// List returns the uploads that are not complete.
func (s *Uploads) List() []*Upload {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.all)
}

// Find looks an upload up by its ID.
func (s *Uploads) Find(id string) (*Upload, error) {
	for _, x := range s.List() {
		if x.Status().ID == id {
			return x, nil
		}
	}
	return nil, errcode.NotFound.New("there is no such upload, or not any more", "begin another")
}

func (s *Uploads) remove(gone *Upload) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(x *Upload) bool { return x == gone })
	gone.idle.Stop()
}

// Status is the upload as it is now.
func (u *Upload) Status() v1.Upload {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.v
}

func (u *Upload) setFormat(format string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.v.Format = format
}

// Cancel aborts the upload.
func (u *Upload) Cancel() { u.task.Cancel() }

// Part is a piece of an upload's file.
type Part struct {
	Offset uint64
	Length int64 // of Data; -1 if unknown
	Sparse bool  // Data is a sparse stream
	Data   io.Reader
}

// Receive appends a part to the file.
func (u *Upload) Receive(p Part) error {
	if !u.sender.TryLock() {
		return errcode.Conflict.New("another request brings a part at this moment", "send one part after the other")
	}
	defer u.sender.Unlock()
	v := u.Status()
	left := v.Size - v.Received
	switch {
	case p.Offset != v.Received:
		return errcode.Conflict.New(fmt.Sprintf("the part begins at %d, and %d bytes have arrived", p.Offset, v.Received), "resume at the offset that the upload has received")
	case !p.Sparse && p.Length > 0 && uint64(p.Length) > left:
		return errcode.Invalid.New(fmt.Sprintf("the part has %d bytes, and %d are missing", p.Length, left), "")
	case left == 0:
		return nil
	}
	u.idle.Stop()
	var err error
	if p.Sparse {
		err = u.write(sparse.NewDecoder(p.Data, left))
	} else {
		err = u.write(io.LimitReader(p.Data, int64(left)))
	}
	if u.Status().Received < v.Size { // after that the client has nothing to send, however long the rest takes
		u.idle.Reset(uploadIdle)
	}
	return err
}

// write passes data to the task, and counts what the task has accepted.
func (u *Upload) write(from io.Reader) error {
	var ended error // why the task takes no more
	err := sparse.Copy(from, make([]byte, 64<<10), func(zeroes uint64, data []byte) error {
		if ended = sparse.WriteRecord(u.in, zeroes, data); ended == nil {
			u.mu.Lock()
			defer u.mu.Unlock()
			u.v.Received += zeroes + uint64(len(data))
			u.v.Expires = time.Now().Add(uploadIdle)
		}
		return ended
	})
	switch v := u.Status(); {
	case ended != nil:
		return ended
	case errors.Is(err, sparse.ErrRecord):
		u.Cancel() // what came before it cannot be trusted either
		return errcode.Invalid.New(err.Error(), "begin another upload")
	case v.Received == v.Size:
		return u.in.Close()
	case err != nil:
		return errcode.BadRequest.New("the part has broken off: "+log.Printable(err.Error()), "resume at the offset that the upload has received")
	}
	return nil
}
