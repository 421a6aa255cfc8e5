package server

import (
	"bytes"
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/node/log"
)

const updatePath = "/v1/node/update"

// maxImage is the largest image of Ringo that is read.
const maxImage = 64 << 20

func (s *Server) updateRoutes(r *routes) {
	update := operation(http.MethodPost, updatePath, "update-node", "Put another image of Ringo on the disk that the node starts from. It is started the next time, and stays if it runs well")
	update.RequestBody = &huma.RequestBody{Required: true, Content: binary()}
	update.Responses = map[string]*huma.Response{"204": {Description: "it is there; restart the node"}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	r.stream(v1.RoleAdminister, update, s.update)
}

// update takes an image of Ringo.
func (s *Server) update(w http.ResponseWriter, r *http.Request) {
	err := s.takeImage(w, r)
	if err != nil {
		fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// takeImage holds the image in memory, since it is checked whole before it is written.
func (s *Server) takeImage(w http.ResponseWriter, r *http.Request) error {
	tooLarge := fault.New(http.StatusRequestEntityTooLarge, "this is larger than any image of Ringo", "")
	size := r.ContentLength
	switch {
	case size > maxImage:
		return tooLarge
	case size < 0:
		size = maxImage
	}
	if err := fault.Reserve(s.control.Heap, uint64(size), "the image"); err != nil {
		return err
	}
	defer s.control.Heap.Give(uint64(size))
	image := bytes.NewBuffer(make([]byte, 0, size+1+bytes.MinRead))
	if _, err := image.ReadFrom(io.LimitReader(newStallReader(w, r), size+1)); err != nil {
		return fault.New(http.StatusBadRequest, "the image has broken off: "+log.Printable(err.Error()), "send it again")
	}
	if image.Len() > maxImage {
		return tooLarge
	}
	return s.cfg.Node.Update(image.Bytes())
}
