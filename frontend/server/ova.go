package server

import (
	"context"
	"io"
	"net/http"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	v1 "ringo/api/v1"
)

func (s *Server) ovaRoutes(r *routes) {
	const ova = "/v1/vms/{name}/exports/{id}/ova"
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, ova, "prepare-ova", "Measure an export as an OVA appliance, in a task whose result says what that lacks")),
		func(ctx context.Context, in *struct {
			Named
			ID string `path:"id" maxLength:"63"`
		}) (*body[v1.Task], error) {
			return taskBody(s.control.Exports.StartOVA(userOf(ctx), in.Name, in.ID))
		})
	get := operation(http.MethodGet, ova, "download-ova", "Download a prepared export as an OVA appliance, and end it")
	get.Parameters = []*huma.Param{path("name"), path("id")}
	get.Responses = map[string]*huma.Response{"200": {
		Description: "the file; after an error the connection breaks",
		Content:     map[string]*huma.MediaType{tarType: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}},
	}}
	r.stream(v1.RoleAdminister, get, s.downloadOVA)
}

func (s *Server) downloadOVA(w http.ResponseWriter, r *http.Request) {
	var file *withholder // only the end of the export shows that the disks are of one instant
	err := s.control.Exports.WriteOVA(r.Context(), userOf(r.Context()), r.PathValue("name"), r.PathValue("id"), func(name string, size int64) io.Writer {
		w.Header().Set("Content-Type", tarType)
		w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
		w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
		file = &withholder{ResponseWriter: w}
		return file
	})
	switch {
	case err == nil:
		_, _ = w.Write(file.last) // else the client has left
	case file != nil:
		panic(http.ErrAbortHandler) // a browser then discards the file; the task has the reason
	default:
		fail(w, r, err)
	}
}
