package server

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/control/volume/access"
	"ringo/internal/limits"
)

// The requests of this file come by the thousand, so the audit log has only the opening and the end of their export or
// handle.

const handlePath = "/v1/volume-handles/"

func exportRangeRoutes(r *routes, c *control.Control) {
	const disk = "/v1/vms/{name}/exports/{id}/disks/{disk}"
	add(r, v1.RoleExport, operation(http.MethodGet, disk+"/extents", "list-export-extents", "List the allocated or the changed ranges of an export's disk"),
		func(ctx context.Context, in *struct {
			Named
			ID     string `path:"id" maxLength:"63"`
			Disk   int    `path:"disk" minimum:"0" doc:"its number"`
			Kind   string `query:"kind" enum:"allocated,changed" required:"true" doc:"allocated: all else reads as zeroes; changed: since the base, including what was discarded"`
			Offset uint64 `query:"offset" doc:"where the list begins"`
		}) (*body[v1.Extents], error) {
			return bodyOf(c.Exports.Extents(ctx, in.Name, in.ID, in.Disk, in.Kind, in.Offset))
		})
	read := rangeOperation(disk+"/data", "read-export-disk", "Read a range of an export's disk; several reads may run at once", path("name"), path("id"), path("disk"))
	r.stream(v1.RoleExport, read, func(w http.ResponseWriter, q *http.Request) {
		number, err := strconv.ParseUint(q.PathValue("disk"), 10, 16)
		if err != nil {
			fail(w, q, errcode.BadRequest.New("found the disk "+limits.Quote(q.PathValue("disk"))+", expected its number", ""))
			return
		}
		serveRange(w, q, func(send func(access.Disk) error) error {
			return c.Exports.Read(q.PathValue("name"), q.PathValue("id"), int(number), send)
		})
	})
}

// HandleID is the input of operations on an open volume.
type HandleID struct {
	ID string `path:"id" maxLength:"63"`
}

func volumeHandleRoutes(r *routes, c *control.Control) {
	const handle = handlePath + "{id}"
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, volumePath+"/handles", "open-volume", "Open a volume for reads or writes at any offset")),
		func(_ context.Context, in *volumeBody[v1.NewVolumeHandle]) (*body[v1.VolumeHandle], error) {
			return bodyOf(c.Handles.Open(in.full(), in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, handle+"/extents", "list-volume-extents", "List the allocated ranges of an open volume"),
		func(ctx context.Context, in *struct {
			HandleID
			Offset uint64 `query:"offset" doc:"where the list begins"`
		}) (*body[v1.Extents], error) {
			return bodyOf(c.Handles.Extents(ctx, in.ID, in.Offset))
		})
	r.stream(v1.RoleAdminister, rangeOperation(handle+"/data", "read-volume", "Read a range of an open volume", path("id")), func(w http.ResponseWriter, q *http.Request) {
		serveRange(w, q, func(send func(access.Disk) error) error { return c.Handles.Read(q.PathValue("id"), send) })
	})

	write := operation(http.MethodPatch, handle+"/data", "write-volume", "Write whole sectors, at most 1 MiB, to an open volume")
	offset := query("offset", "where the data begins", huma.TypeInteger)
	offset.Required = true
	write.Parameters = []*huma.Param{path("id"), offset}
	write.RequestBody = &huma.RequestBody{Required: true, Content: binary()}
	write.Responses = map[string]*huma.Response{"204": {Description: "written; stable after the next flush"}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	r.stream(v1.RoleAdminister, write, func(w http.ResponseWriter, q *http.Request) {
		if err := writeVolume(w, q, c.Handles); err != nil {
			fail(w, q, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})

	add(r, v1.RoleAdminister, operation(http.MethodPost, handle+"/zeroes", "zero-volume", "Make a range of an open volume read as zeroes"),
		func(ctx context.Context, in *struct {
			HandleID
			Body v1.ZeroRange
		}) (*nothing, error) {
			return nil, c.Handles.Zero(ctx, in.ID, in.Body)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, handle+"/flush", "flush-volume", "Make the completed writes to an open volume stable"),
		func(ctx context.Context, in *HandleID) (*nothing, error) { return nil, c.Handles.Flush(ctx, in.ID) })
	add(r, v1.RoleAdminister, operation(http.MethodDelete, handle, "close-volume", "Flush and close an open volume; an error means that writes may be lost, or that reads were wrong"),
		func(_ context.Context, in *HandleID) (*nothing, error) { return nil, c.Handles.Close(in.ID) })
}

func writeVolume(w http.ResponseWriter, q *http.Request, handles *access.Handles) error {
	if q.URL.Query().Get("offset") == "" { // a default would overwrite the partition table
		return errcode.BadRequest.New("offset is missing", "")
	}
	offset, err := number(q, "offset", 0)
	if err != nil {
		return err
	}
	return handles.Write(q.Context(), q.PathValue("id"), offset, uint64(max(q.ContentLength, 0)), newStallReader(w, q))
}

func rangeOperation(route, id, summary string, parameters ...*huma.Param) huma.Operation {
	op := operation(http.MethodGet, route, id, summary)
	header := &huma.Param{Name: "Range", In: "header", Required: true, Description: "one range, as bytes=FIRST-LAST or bytes=FIRST-", Schema: &huma.Schema{Type: huma.TypeString}}
	op.Parameters = append(parameters, header)
	op.Responses = map[string]*huma.Response{"206": {Description: "the bytes; after an error the connection breaks", Content: binary()}}
	return op
}

// serveRange answers with the range of a disk that the request names. open lends it the disk.
func serveRange(w http.ResponseWriter, q *http.Request, open func(send func(access.Disk) error) error) {
	out := &rangeWriter{to: w}
	err := open(func(d access.Disk) (err error) {
		out.size = d.Info().Size
		if out.Extent, err = parseRange(q.Header.Get("Range"), out.size); err != nil {
			return err
		}
		return d.CopyRange(q.Context(), out, out.Offset, out.Length)
	})
	switch {
	case err == nil:
	case out.begun: // the client asks for the rest, and then gets the reason
		panic(http.ErrAbortHandler)
	default:
		fail(w, q, err)
	}
}

// parseRange reads a Range header. As HTTP demands, a range that begins within the disk may end beyond it.
func parseRange(header string, size uint64) (v1.Extent, error) {
	spec, inBytes := strings.CutPrefix(header, "bytes=")
	from, to, hasDash := strings.Cut(spec, "-")
	first, err := strconv.ParseUint(from, 10, 63)
	last := uint64(1<<63 - 1)
	if err == nil && to != "" {
		last, err = strconv.ParseUint(to, 10, 63)
	}
	if !inBytes || !hasDash || err != nil || last < first {
		return v1.Extent{}, errcode.BadRequest.New("Range: found "+limits.Quote(header)+", expected bytes=FIRST-LAST", "")
	}
	if first >= size {
		return v1.Extent{}, &v1.Error{Status: http.StatusRequestedRangeNotSatisfiable, Found: fmt.Sprintf("Range begins at %d, and the disk has %d bytes", first, size)}
	}
	return v1.Extent{Offset: first, Length: min(last+1, size) - first}, nil
}

// rangeWriter begins its answer with the first data, so that a read which fails at once gets an error as its answer.
type rangeWriter struct {
	v1.Extent
	to    http.ResponseWriter
	size  uint64
	begun bool
}

func (w *rangeWriter) Write(p []byte) (int, error) {
	if !w.begun {
		w.begun = true
		h := w.to.Header()
		h.Set("Content-Type", "application/octet-stream")
		h.Set("Content-Length", strconv.FormatUint(w.Length, 10))
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", w.Offset, w.Offset+w.Length-1, w.size))
		w.to.WriteHeader(http.StatusPartialContent)
	}
	return w.to.Write(p)
}
