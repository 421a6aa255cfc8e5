package server

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/control"
	"ringo/control/volume"
)

const uploadPath = "/v1/uploads/"

func uploadRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/uploads", "create-upload", "Begin to upload a disk image to a new volume")),
		func(ctx context.Context, in *body[v1.NewUpload]) (*body[v1.Upload], error) {
			return uploadBody(c.Uploads.Start(userOf(ctx).Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/uploads", "list-uploads", "List the incomplete uploads"),
		func(_ context.Context, _ *nothing) (*body[[]v1.Upload], error) {
			var all []v1.Upload
			for _, u := range c.Uploads.List() {
				all = append(all, u.Status())
			}
			return list(all), nil
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/uploads/{id}", "get-upload", "Show an upload's progress"),
		func(_ context.Context, in *identified) (*body[v1.Upload], error) {
			return uploadBody(c.Uploads.Find(in.ID))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/uploads/{id}", "cancel-upload", "Cancel an upload"),
		func(_ context.Context, in *identified) (*nothing, error) {
			u, err := c.Uploads.Find(in.ID)
			if err == nil {
				u.Cancel()
			}
			return nil, err
		})
	send := operation(http.MethodPatch, "/v1/uploads/{id}", "send-upload", "Send the next part of the file")
	offset := query("offset", "where the part begins: what the upload has received", huma.TypeInteger)
	offset.Required = true
	send.Parameters = []*huma.Param{path("id"), offset}
	send.RequestBody = &huma.RequestBody{Required: true, Content: diskContent()}
	send.Responses = map[string]*huma.Response{"200": {Description: "the upload's progress", Content: r.json(v1.Upload{})}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	r.stream(v1.RoleAdminister, send, func(w http.ResponseWriter, q *http.Request) {
		u, err := c.Uploads.Find(q.PathValue("id"))
		if err == nil {
			err = receivePart(w, q, u)
		}
		if err != nil {
			fail(w, q, err)
			return
		}
		reply(w, http.StatusOK, u.Status())
	})
}

func uploadBody(u *volume.Upload, err error) (*body[v1.Upload], error) {
	if err != nil {
		return nil, err
	}
	return &body[v1.Upload]{u.Status()}, nil
}

// receivePart passes the body of a request to an upload.
func receivePart(w http.ResponseWriter, r *http.Request, u *volume.Upload) error {
	offset, err := number(r, "offset", 0)
	if err != nil {
		return err
	}
	return u.Receive(volume.Part{
		Offset: offset, Length: r.ContentLength, Sparse: namesSparse(r.Header.Values("Content-Type")), Data: newStallReader(w, r),
	})
}
