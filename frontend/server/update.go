package server

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/boot/driverpack"
	"ringo/control/fault"
	"ringo/control/node/maintenance"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/internal/limits"
	"ringo/node/log"
	"ringo/storage/medium"
)

// The routes whose body is an image of Ringo.
const (
	updatePath        = "/v1/node/update"
	clusterUpdatePath = "/v1/cluster/update"
	liveUpdatePath    = "/v1/cluster/live-update"
)

func (s *Server) updateRoutes(r *routes) {
	update := operation(http.MethodPost, updatePath, "update-node", "Install an image of Ringo on the boot disk. The next boot tries it, and keeps it if it is healthy")
	update.RequestBody = &huma.RequestBody{Required: true, Content: binary()}
	update.Responses = map[string]*huma.Response{"204": {Description: "it is there; restart the node"}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	update.Parameters = signatureParameter()
	r.stream(v1.RoleAdminister, update, s.update)

	rollingRoute := func(path, id, summary string, start startUpdate) {
		all := operation(http.MethodPost, path, id, summary)
		all.RequestBody = &huma.RequestBody{Required: true, Content: binary()}
		all.Responses = map[string]*huma.Response{"202": {Description: "started", Content: r.json(v1.Task{})}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
		all.Parameters = signatureParameter()
		r.stream(v1.RoleAdminister, all, func(w http.ResponseWriter, r *http.Request) { s.updateCluster(w, r, start) })
	}
	rollingRoute(clusterUpdatePath, "update-cluster",
		"Start a rolling update: each node gets the image, is drained and restarts. This node is the last, and its restart ends the task", (*maintenance.Updater).Start)
	rollingRoute(liveUpdatePath, "live-update-cluster",
		"Start a rolling update in which each node restarts under its running VMs. Only a node that cannot is drained", (*maintenance.Updater).StartLive)

	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/node/boot-options", "set-boot-options", "Replace the boot options of an installed node. The next boot tries them, and keeps them if it is healthy"),
		func(ctx context.Context, in *body[v1.BootOptions]) (*nothing, error) {
			noteAudit(ctx, "", "options="+in.Body.Options)
			return nil, s.cfg.Node.SetBootOptions(in.Body.Options)
		})
}

// signatureParameter describes the header with the signature of an uploaded image.
func signatureParameter() []*huma.Param {
	return []*huma.Param{{
		Name: v1.SignatureHeader, In: "header", Schema: &huma.Schema{Type: "string"},
		Description: "the signature of the body by the installation's CA; needed if the node demands signed images",
	}}
}

// update answers POST /v1/node/update.
func (s *Server) update(w http.ResponseWriter, r *http.Request) {
	if err := s.withUpdate(w, r, s.cfg.Node.Update); err != nil {
		fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// startUpdate begins one kind of rolling update.
type startUpdate func(r *maintenance.Updater, ctx context.Context, u users.User, image []byte, signature string) (*task.Task, error)

// updateCluster answers POST /v1/cluster/update and /v1/cluster/live-update.
func (s *Server) updateCluster(w http.ResponseWriter, r *http.Request, start startUpdate) {
	var t *task.Task
	u := userOf(r.Context())
	if err := s.withUpdate(w, r, func(image []byte) (err error) {
		t, err = start(s.control.Updater, r.Context(), u, image, r.Header.Get(v1.SignatureHeader))
		return err
	}); err != nil {
		fail(w, r, err)
		return
	}
	reply(w, http.StatusAccepted, t.Status())
}

// withUpdate is withImage for an image that a node is to boot. It refuses one that would end the demand for signatures.
func (s *Server) withUpdate(w http.ResponseWriter, r *http.Request, use func(image []byte) error) error {
	return s.withImage(w, r, limits.UpdateImageBytes, func(file []byte) error {
		if s.control.Users.Keys().Rotation.SignedImages && medium.Check(file) == nil && medium.IsEarlierImage(file) {
			return errcode.WithRemedy(fmt.Errorf("%w, which would take unsigned images", medium.ErrEarlierImage), remedy.AllowUnsignedImages)
		}
		return use(file)
	})
}

// withImage reads the body into memory, since an image is checked whole before it is written. No image reaches the
// node in another way, and none is parsed before its signature has been checked.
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
	if err := s.checkSignature(r, image.Bytes()); err != nil {
		return err
	}
	return use(image.Bytes())
}

// checkSignature verifies an uploaded image, and names it in the request's audit entry.
func (s *Server) checkSignature(r *http.Request, file []byte) error {
	sum, signature := sha256.Sum256(file), r.Header.Get(v1.SignatureHeader)
	addAuditDetail(r.Context(), fmt.Sprintf("file=sha256:%x", sum))
	if err := s.control.Users.Keys().CheckImage(sum, signature); err != nil {
		return errcode.Forbidden.Suggest(err.Error(), remedy.SignImage)
	}
	if image, pack := driverpack.Split(file); pack != nil {
		addAuditDetail(r.Context(), "image="+medium.DigestOf(image))
	}
	addAuditDetail(r.Context(), fmt.Sprint("signed=", signature != ""))
	return nil
}
