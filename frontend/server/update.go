package server

import (
	"bytes"
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/internal/limits"
	"ringo/node/log"
)

// The routes whose body is an image of Ringo.
const (
	updatePath        = "/v1/node/update"
	clusterUpdatePath = "/v1/cluster/update"
)

func (s *Server) updateRoutes(r *routes) {
	update := operation(http.MethodPost, updatePath, "update-node", "Install an image of Ringo on the boot disk. The next boot tries it, and keeps it if it is healthy")
	update.RequestBody = &huma.RequestBody{Required: true, Content: binary()}
	update.Responses = map[string]*huma.Response{"204": {Description: "it is there; restart the node"}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	r.stream(v1.RoleAdminister, update, s.update)

	all := operation(http.MethodPost, clusterUpdatePath, "update-cluster", "Start a rolling update: each node gets the image, is drained and restarts. This node is the last, and its restart ends the task")
	all.RequestBody = &huma.RequestBody{Required: true, Content: binary()}
	all.Responses = map[string]*huma.Response{"202": {Description: "started", Content: r.json(v1.Task{})}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	r.stream(v1.RoleAdminister, all, s.updateCluster)
}

// update answers POST /v1/node/update.
func (s *Server) update(w http.ResponseWriter, r *http.Request) {
	if err := s.withImage(w, r, limits.UpdateImageBytes, s.cfg.Node.Update); err != nil {
		fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// updateCluster answers POST /v1/cluster/update.
func (s *Server) updateCluster(w http.ResponseWriter, r *http.Request) {
	var t *task.Task
	u := userOf(r.Context())
	if err := s.withImage(w, r, limits.UpdateImageBytes, func(image []byte) (err error) {
		t, err = s.control.Updater.Start(r.Context(), u, image)
		return err
	}); err != nil {
		fail(w, r, err)
		return
	}
	reply(w, http.StatusAccepted, t.Status())
}

// withImage reads the body into memory, since an image is checked whole before it is written.
func (s *Server) withImage(w http.ResponseWriter, r *http.Request, maxImage int64, use func(image []byte) error) error {
	tooLarge := errcode.TooLarge.New("this is larger than any image of Ringo", "")
	size := r.ContentLength
	switch {
	case size > maxImage:
		return tooLarge
	case size < 0:
		size = maxImage
	}
	if !s.control.Heap.TakeBlock(uint64(size)) {
		return fault.NoMemory("the image")
	}
	defer s.control.Heap.Give(uint64(size))
	image := bytes.NewBuffer(make([]byte, 0, size+1+bytes.MinRead))
	if _, err := image.ReadFrom(io.LimitReader(newStallReader(w, r), size+1)); err != nil {
		return errcode.BadRequest.New("the image has broken off: "+log.Printable(err.Error()), "send it again")
	}
	if int64(image.Len()) > maxImage {
		return tooLarge
	}
	return use(image.Bytes())
}
