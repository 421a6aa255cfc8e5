package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/node/log"
	"ringo/storage/block"
	"ringo/storage/imagefile"
	"ringo/storage/qcow2"
	"ringo/storage/sparse"
)

const (
	uploadPath = "/v1/uploads/"
	maxUploads = 16
	// uploadIdle is how long an upload waits for its client to come back.
	uploadIdle     = time.Hour
	largestCluster = 2 << 20 // of qcow2
)

// uploads are files on their way to new volumes. What arrives goes through a pipe to
// a task, which writes it down: a volume that nobody sees before it is whole, and that
// is gone if the node is turned off before.
type uploads struct {
	server *Server
	mu     sync.Mutex
	all    []*upload
	made   map[string]uint64 // how often each volume was made or changed
}

// upload is one of them.
type upload struct {
	task   *task
	in     *io.PipeWriter // takes a sparse stream
	idle   *time.Timer
	sender sync.Mutex // held by the request that brings a part

	mu sync.Mutex
	v  v1.Upload
}

// count says how often a volume was made or changed.
func (u *uploads) count(full string) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.made[full]
}

func (u *uploads) renew(full string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.made == nil {
		u.made = map[string]uint64{}
	}
	u.made[full]++
}

func (s *Server) uploadRoutes(r *routes) {
	begin := operation(http.MethodPost, "/v1/uploads", "create-upload", "Begin to upload a disk image, raw or qcow2, to a new volume")
	begin.DefaultStatus = http.StatusCreated
	add(r, v1.RoleAdminister, begin, s.beginUpload)
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/uploads", "list-uploads", "List the uploads that are not whole yet"),
		func(context.Context, *nothing) (*body[[]v1.Upload], error) {
			var all []v1.Upload
			for _, u := range s.uploads.list() {
				all = append(all, u.state())
			}
			return list(all), nil
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/uploads/{id}", "get-upload", "Say how far an upload is"),
		func(_ context.Context, in *identified) (*body[v1.Upload], error) {
			u, err := s.uploads.find(in.ID)
			if err != nil {
				return nil, err
			}
			return &body[v1.Upload]{u.state()}, nil
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/uploads/{id}", "cancel-upload", "Give an upload up"),
		func(_ context.Context, in *identified) (*nothing, error) {
			u, err := s.uploads.find(in.ID)
			if err == nil {
				u.task.cancel()
			}
			return nil, err
		})
	send := operation(http.MethodPatch, "/v1/uploads/{id}", "send-upload", "Send the next part of the file")
	offset := query("offset", "where the part begins: what the upload has received", huma.TypeInteger)
	offset.Required = true
	send.Parameters = []*huma.Param{path("id"), offset}
	send.RequestBody = &huma.RequestBody{Required: true, Content: diskContent()}
	send.Responses = map[string]*huma.Response{"200": {Description: "how far it is", Content: r.json(v1.Upload{})}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	r.stream(v1.RoleAdminister, send, s.receive)
}

func (u *uploads) list() []*upload {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.all)
}

func (u *uploads) find(id string) (*upload, error) {
	for _, x := range u.list() {
		if x.state().ID == id {
			return x, nil
		}
	}
	return nil, fault(http.StatusNotFound, "there is no such upload, or not any more", "begin another")
}

func (u *upload) state() v1.Upload {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.v
}

// beginUpload makes the task and the pipe to it.
func (s *Server) beginUpload(ctx context.Context, in *struct{ Body v1.NewUpload }) (*body[v1.Upload], error) {
	full := in.Body.Volume
	if _, _, err := s.vacant(full); err != nil {
		return nil, err
	}
	s.uploads.mu.Lock()
	defer s.uploads.mu.Unlock()
	if len(s.uploads.all) >= maxUploads {
		return nil, fault(http.StatusTooManyRequests, fmt.Sprintf("%d uploads are open already", maxUploads), "end one, or give it up")
	}
	if slices.ContainsFunc(s.uploads.all, func(u *upload) bool { return u.v.Volume == full }) {
		return nil, fault(http.StatusConflict, "there is an upload to "+full+" already", "go on with it, or give it up")
	}
	out, pipe := io.Pipe()
	u := &upload{in: pipe, v: v1.Upload{ID: newID(), Volume: full, Size: in.Body.Size, Sparse: true, Expires: time.Now().Add(uploadIdle)}}
	t, err := s.tasks.begin(whoIs(ctx), "upload "+full, in.Body.Size, func(ctx context.Context, t *task) error {
		defer s.uploads.remove(u)
		defer s.renewed(full)
		// Whoever waits for the other end of the pipe gets to know why it is over.
		stop := context.AfterFunc(ctx, func() { _ = out.CloseWithError(ctx.Err()) })
		defer stop()
		err := s.store(ctx, t, u, in.Body, sparse.NewDecoder(out, in.Body.Size))
		_ = out.CloseWithError(err)
		return err
	})
	if err != nil {
		return nil, err
	}
	u.task = t
	u.v.Task = t.v.ID
	u.idle = time.AfterFunc(uploadIdle, t.cancel)
	s.uploads.all = append(s.uploads.all, u)
	return &body[v1.Upload]{u.state()}, nil
}

func (u *uploads) remove(gone *upload) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.all = slices.DeleteFunc(u.all, func(x *upload) bool { return x == gone })
	gone.idle.Stop()
}

// store makes the volume of what arrives.
func (s *Server) store(ctx context.Context, t *task, u *upload, file v1.NewUpload, from io.Reader) error {
	p, name, err := s.cfg.Node.Pools.Volume(file.Volume)
	if err != nil {
		return err
	}
	r, packed := t.through(ctx)(from), false
	if file.Format != v1.FormatRaw {
		if r, packed, err = imagefile.Stream(r, file.Size, p.Sector()); err != nil {
			return err
		}
	}
	u.mu.Lock()
	u.v.Format = "raw"
	if packed {
		u.v.Format = "qcow2"
	}
	u.mu.Unlock()
	if !packed {
		return p.Import(name, roundUp(file.Size, uint64(p.Sector())), r)
	}
	// The file may end within a cluster, which is read whole.
	return p.Stage(name, roundUp(file.Size, largestCluster), r, func(d block.Disk) error { return s.unpack(ctx, t, file, d) })
}

// roundUp gives the next multiple of unit, or the last one that there is.
func roundUp(n, unit uint64) uint64 { return (min(n, math.MaxUint64-unit) + unit - 1) / unit * unit }

// unpack makes a volume of the qcow2 image on a disk.
func (s *Server) unpack(ctx context.Context, t *task, file v1.NewUpload, d block.Disk) error {
	if err := qcow2.Check(block.Reader(d), file.Size, qcow2.CheckOptions{}); err != nil {
		return err
	}
	image, err := qcow2.Open(d, qcow2.Options{ReadOnly: true, Backing: func(name, _ string) (block.Disk, error) {
		return nil, fault(http.StatusUnprocessableEntity, fmt.Sprintf("the image needs another, %q, as its backing file", name), "make one image of both with qemu-img convert")
	}})
	if err != nil {
		return err
	}
	defer image.Close()
	t.progress(0, image.Info().Size)
	return s.cfg.Node.Pools.FillVolume(file.Volume, image, t.through(ctx))
}

// receive answers PATCH /v1/uploads/ID: a part of the file.
func (s *Server) receive(w http.ResponseWriter, r *http.Request) {
	u, err := s.uploads.find(r.PathValue("id"))
	if err == nil {
		err = u.receive(w, r)
	}
	if err != nil {
		fail(w, r, err)
		return
	}
	reply(w, http.StatusOK, u.state())
}

func (u *upload) receive(w http.ResponseWriter, r *http.Request) error {
	if !u.sender.TryLock() {
		return fault(http.StatusConflict, "another request brings a part at this moment", "send one part after the other")
	}
	defer u.sender.Unlock()
	offset, err := number(r, "offset", 0)
	if err != nil {
		return err
	}
	v := u.state()
	left, encoded := v.Size-v.Received, namesSparse(r.Header.Values("Content-Type"))
	switch {
	case offset != v.Received:
		return fault(http.StatusConflict, fmt.Sprintf("the part begins at %d, and %d bytes have arrived", offset, v.Received), "go on where the upload is")
	case !encoded && r.ContentLength > 0 && uint64(r.ContentLength) > left:
		return fault(http.StatusUnprocessableEntity, fmt.Sprintf("the part has %d bytes, and %d are missing", r.ContentLength, left), "")
	case left == 0:
		return nil
	}
	u.idle.Stop()
	if body := newStallReader(w, r); encoded {
		err = u.take(sparse.NewDecoder(body, left))
	} else {
		err = u.take(io.LimitReader(body, int64(left)))
	}
	if u.state().Received < v.Size { // after that the client has nothing to send, however long the rest takes
		u.idle.Reset(uploadIdle)
	}
	return err
}

// take gives what comes to the task, and counts what that has taken.
func (u *upload) take(from io.Reader) error {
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
	switch v := u.state(); {
	case ended != nil:
		return ended
	case errors.Is(err, sparse.ErrRecord):
		u.task.cancel() // what came before it cannot be trusted either
		return fault(http.StatusUnprocessableEntity, err.Error(), "begin another upload")
	case v.Received == v.Size:
		return u.in.Close()
	case err != nil:
		return fault(http.StatusBadRequest, "the part has broken off: "+log.Printable(err.Error()), "go on where the upload is")
	}
	return nil
}
