package server

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/control/backup/exports"
	"ringo/node/log"
)

func (s *Server) exportRoutes(r *routes) {
	const all = "/v1/vms/{name}/exports"
	c := s.control
	add(r, v1.RoleExport, created(operation(http.MethodPost, all, "open-export", "Begin a point-in-time export of a VM")),
		func(ctx context.Context, in *namedBody[v1.NewExport]) (*body[v1.Export], error) {
			if err := exports.Check(userOf(ctx), in.Body); err != nil {
				return nil, err
			}
			return bodyOf(c.Exports.Open(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleExport, operation(http.MethodPost, "/v1/vms/{name}/export-bases", "list-export-bases", "List or delete the snapshots that exports with a key have left"),
		func(_ context.Context, in *namedBody[v1.ExportBases]) (*body[v1.ExportSource], error) {
			return bodyOf(c.Exports.Bases(in.Name, in.Body))
		})
	add(r, v1.RoleExport, operation(http.MethodDelete, all+"/{id}", "close-export", "End an export; an error means that its disks may be inconsistent"),
		func(_ context.Context, in *struct {
			Named
			ID string `path:"id" maxLength:"63"`
		}) (*nothing, error) {
			return nil, c.Exports.Close(in.Name, in.ID)
		})
	disk := operation(http.MethodGet, all+"/{id}/content", "download-export-disk", "Download a disk of an export, or its changes")
	disk.Parameters = []*huma.Param{
		path("name"), path("id"), query("disk", "its number", huma.TypeInteger), query("offset", "where the download begins", huma.TypeInteger),
		query("changes", "only what has changed since the base", huma.TypeBoolean),
	}
	disk.Responses = map[string]*huma.Response{"200": {Description: "ranges of the disk, in ascending order", Content: map[string]*huma.MediaType{v1.DeltaType: {Schema: &huma.Schema{
		Type: huma.TypeString, Format: "binary",
		Description: "records: an offset in 8 bytes, a number of zeroes in 8, the length of the data after them in 4, all big-endian, and that data; the last is empty, at the size of the disk",
	}}}}}
	r.stream(v1.RoleExport, disk, s.downloadExport)
	s.ovaRoutes(r)
	restoreRoutes(r, c)
	exportRangeRoutes(r, c)
	volumeHandleRoutes(r, c)
}

func restoreRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/restores", "restore-vm", "Define a VM from a backup, with its UEFI variables, once its volumes are uploaded"),
		func(ctx context.Context, in *body[v1.RestoreVM]) (*nothing, error) {
			_, err := c.Editor.RestoreVM(ctx, in.Body)
			if err == nil {
				noteNewVM(ctx, c, in.Body.Name)
			}
			return nil, err
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/cluster/configuration", "download-cluster-configuration", "Export the cluster's policy and its HA VMs"),
		func(context.Context, *nothing) (*body[v1.ClusterConfiguration], error) {
			return bodyOf(c.Cluster.Configuration())
		})
}

// downloadExport answers GET /v1/vms/NAME/exports/ID/content.
func (s *Server) downloadExport(w http.ResponseWriter, r *http.Request) {
	disk, err := number(r, "disk", 0)
	var offset uint64
	if err == nil {
		offset, err = number(r, "offset", 0)
	}
	if err != nil {
		fail(w, r, err)
		return
	}
	changes, _ := strconv.ParseBool(r.URL.Query().Get("changes")) // anything else gets the whole disk
	w.Header().Set("Content-Type", v1.DeltaType)
	sent := &begunWriter{Writer: w}
	out := bufio.NewWriterSize(sent, 4<<10) // small, so that a long run of zeroes does not look like a stall
	if err = s.control.Exports.Download(r.Context(), r.PathValue("name"), r.PathValue("id"), int(disk), offset, changes, out); err == nil {
		err = out.Flush()
	}
	switch {
	case err == nil:
	case sent.begun: // the stream lacks its end
		s.log.Logf(log.LevelWarn, "export of VM %s: disk %d: %v", r.PathValue("name"), disk, err)
	default:
		fail(w, r, err)
	}
}

// begunWriter notes that an answer has begun.
type begunWriter struct {
	io.Writer
	begun bool
}

func (w *begunWriter) Write(p []byte) (int, error) {
	w.begun = true
	return w.Writer.Write(p)
}
