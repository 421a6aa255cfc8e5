package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"ringo/api/v1"
	"ringo/internal/wait"
	"ringo/storage/sparse"
)

const (
	// partSize is how much of a file is read for one request, in bytes.
	partSize = 16 << 20
	// retries is how often a transfer goes on after breaks without any progress.
	retries = 10
	// pollInterval is how often the state of a task is read.
	pollInterval = 300 * time.Millisecond
)

// Upload creates a volume from a disk image, and waits until the volume is
// complete. The image is raw, qcow2, or in one of the node's UploadFormats.
// Upload resumes after a broken connection. It does not send zeroes to a node
// that supports sparse uploads, and does not read the holes of an *os.File.
// progress may be nil.
func (c *Client) Upload(ctx context.Context, volume string, file io.ReaderAt, size int64, progress func(done, total uint64)) error {
	return c.UploadAs(ctx, volume, "", file, size, progress)
}

// UploadAs uploads a file to a volume like Upload, but states the file's
// format. With v1.FormatRaw, any file is stored byte for byte.
func (c *Client) UploadAs(ctx context.Context, volume, format string, file io.ReaderAt, size int64, progress func(done, total uint64)) error {
	u, err := c.BeginUpload(ctx, v1.NewUpload{Volume: volume, Size: uint64(size), Format: format})
	if err != nil {
		return err
	}
	if err := c.sendUpload(ctx, u, file, progress); err != nil {
		giveUp, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTime)
		defer cancel()
		_ = c.Do(giveUp, http.MethodDelete, "/v1/uploads/"+u.ID, "", nil, nil)
		return err
	}
	return c.Wait(ctx, u.Task, progress)
}

// BeginUpload opens an upload for ResumeUpload.
func (c *Client) BeginUpload(ctx context.Context, file v1.NewUpload) (v1.Upload, error) {
	return call[v1.Upload](ctx, c, http.MethodPost, "/v1/uploads", "", file)
}

// ResumeUpload sends the part of the file that the node does not have yet, and
// waits until the volume is complete. After a failure the upload stays open
// until it expires.
func (c *Client) ResumeUpload(ctx context.Context, u v1.Upload, file io.ReaderAt, progress func(done, total uint64)) error {
	if err := c.sendUpload(ctx, u, file, progress); err != nil {
		return err
	}
	return c.Wait(ctx, u.Task, progress)
}

func (c *Client) sendUpload(ctx context.Context, u v1.Upload, file io.ReaderAt, progress func(done, total uint64)) error {
	path, file := "/v1/uploads/"+u.ID, withHoles(file)
	return c.persist(ctx, func() (bool, error) {
		before := u.Received
		for u.Received < u.Size {
			if err := c.part(ctx, path, &u, file); err != nil {
				// What has arrived is the node's to say. If the upload is gone, its task
				// knows whether it succeeded.
				switch again := c.Do(ctx, http.MethodGet, path, "", nil, &u); {
				case gone(again):
					return false, c.Wait(ctx, u.Task, nil)
				case refused(again):
					return false, again
				}
				return u.Received > before, err
			}
			if progress != nil {
				progress(u.Received, u.Size)
			}
		}
		return true, nil
	})
}

// part sends the next part of a file.
func (c *Client) part(ctx context.Context, path string, u *v1.Upload, file io.ReaderAt) error {
	n := min(partSize, u.Size-u.Received)
	body, length, kind := io.Reader(io.NewSectionReader(file, int64(u.Received), int64(n))), int64(n), "application/octet-stream"
	if u.Sparse {
		body, length, kind = sparse.NewEncoder(file, u.Received, u.Size, partSize), -1, v1.SparseType
	}
	r, err := c.request(ctx, http.MethodPatch, fmt.Sprintf("%s?offset=%d", path, u.Received), body)
	if err != nil {
		return err
	}
	r.ContentLength = length
	r.Header.Set("Content-Type", kind)
	return c.roundTrip(r, u)
}

// Send sends a file in one piece, and reads the answer into out unless that is nil.
func (c *Client) Send(ctx context.Context, method, path string, file io.Reader, size int64, out any) error {
	r, err := c.request(ctx, method, path, file)
	if err != nil {
		return err
	}
	r.ContentLength = size
	r.Header.Set("Content-Type", "application/octet-stream")
	if c.signature != "" {
		r.Header.Set(v1.SignatureHeader, c.signature)
	}
	return c.roundTrip(r, out)
}

// persist repeats a transfer that breaks off. It gives up after several
// attempts without progress.
func (c *Client) persist(ctx context.Context, f func() (progress bool, err error)) error {
	for tries := 1; ; tries++ {
		progress, err := f()
		if err == nil || refused(err) || ctx.Err() != nil {
			return err
		}
		if progress {
			tries = 1
		}
		if tries >= retries {
			return fmt.Errorf("given up after %d tries: %w", tries, err)
		}
		busy, _ := errors.AsType[busyError](err)
		if !wait.Sleep(ctx, max(time.Duration(tries)*c.retry, busy.after)) {
			return ctx.Err()
		}
	}
}

// errLocal says that the fault is on this side of the connection.
var errLocal = errors.New("cannot write what has arrived")

// final is an error after which a transfer is not tried again.
type final struct{ error }

func (f final) Unwrap() error { return f.error }

// refused says whether trying again is no use.
func refused(err error) bool {
	if isBusy(err) {
		return false
	}
	var e *v1.Error
	return errors.Is(err, errLocal) || errors.As(err, new(final)) || errors.As(err, &e) && e.Status != http.StatusBadRequest && e.Status != http.StatusConflict
}

// gone says whether the node does not have what was asked for.
func gone(err error) bool {
	var e *v1.Error
	return errors.As(err, &e) && e.Status == http.StatusNotFound
}

// Wait waits for the end of a task, and returns its error. progress may be nil.
func (c *Client) Wait(ctx context.Context, task string, progress func(done, total uint64)) error {
	return c.Watch(ctx, task, func(t v1.Task) {
		if progress != nil && t.Total > 0 {
			progress(t.Done, t.Total)
		}
	})
}

// Watch waits for the end of a task like Wait. It calls show with the task
// after each poll, including the last.
func (c *Client) Watch(ctx context.Context, task string, show func(v1.Task)) error {
	for {
		t, err := c.Tasks().Get(ctx, task)
		if isBusy(err) && ctx.Err() == nil {
			continue // the task goes on
		}
		if err != nil {
			return err
		}
		show(t)
		if over, err := t.End(); over {
			return err
		}
		if !wait.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
	}
}
