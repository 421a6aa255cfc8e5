package server

import (
	"context"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/control/backup/files"
	"ringo/control/fault"
)

// FilesOnTarget is the input of operations on the files in any backup of a target.
type FilesOnTarget struct {
	Named
	Backup string `query:"backup" maxLength:"128" doc:"the ID of a backup, or a VM's name for its newest"`
	Disks  string `query:"disks" maxLength:"128" doc:"only the disks with these numbers, such as 0,2"`
}

// FilesOfVM is the input of operations on the files in a VM's own backups and snapshots.
type FilesOfVM struct {
	Named
	Snapshot string `query:"snapshot" maxLength:"63" doc:"read this snapshot, and no backup"`
	Backup   string `query:"backup" maxLength:"128" doc:"the ID of a backup; default: the newest"`
	Target   string `query:"target" maxLength:"63" doc:"default: any"`
	Disks    string `query:"disks" maxLength:"128" doc:"only the disks with these numbers, such as 0,2"`
}

// FilePage is the input of a listing.
type FilePage struct {
	Path  string `query:"path" maxLength:"12288" doc:"such as /etc, C:/Users or disk0p1:/; without it, the file systems are listed"`
	After string `query:"after" maxLength:"2295" doc:"list the entries behind this name"`
}

func (in *FilesOnTarget) source() (v1.FileSource, error) {
	disks, err := parseDisks(in.Disks)
	return v1.FileSource{Target: in.Name, Backup: in.Backup, Disks: disks}, err
}

func (in *FilesOfVM) source() (v1.FileSource, error) {
	disks, err := parseDisks(in.Disks)
	return v1.FileSource{VM: in.Name, Snapshot: in.Snapshot, Target: in.Target, Backup: in.Backup, Disks: disks}, err
}

func parseDisks(list string) (numbers []int, _ error) {
	for text := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		n, err := strconv.ParseUint(text, 10, 16)
		if err != nil {
			return nil, fault.Field("disks", "found %.20q, expected the number of a disk", text)
		}
		numbers = append(numbers, int(n))
	}
	return numbers, nil
}

// fileInput is FilesOnTarget or FilesOfVM.
type fileInput interface {
	source() (v1.FileSource, error)
}

func (s *Server) fileRoutes(r *routes) {
	const onTarget, ofVM = "/v1/backup-targets/{name}/files", vmPrefix + "/files"
	add(r, v1.RoleAdminister, operation(http.MethodGet, onTarget, "list-backup-files", "List the file systems of a backup, or a folder in them"),
		func(ctx context.Context, in *struct {
			FilesOnTarget
			FilePage
		}) (*body[v1.FileListing], error) {
			return s.listFiles(ctx, in, in.FilePage)
		})
	add(r, v1.RoleOwn, operation(http.MethodGet, ofVM, "list-vm-files", "List the file systems of a VM's backup or snapshot, or a folder in them"),
		func(ctx context.Context, in *struct {
			FilesOfVM
			FilePage
		}) (*body[v1.FileListing], error) {
			return s.listFiles(ctx, in, in.FilePage)
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, onTarget, "close-backup-files", "End the helper VM that reads a backup's files"),
		func(ctx context.Context, in *FilesOnTarget) (*nothing, error) { return nil, s.closeFiles(ctx, in) })
	add(r, v1.RoleOwn, operation(http.MethodDelete, ofVM, "close-vm-files", "End the helper VM that reads the files of a VM's backup or snapshot"),
		func(ctx context.Context, in *FilesOfVM) (*nothing, error) { return nil, s.closeFiles(ctx, in) })

	r.stream(v1.RoleAdminister, fileDownload(onTarget, "download-backup-files", "Download a file or a folder of a backup"),
		func(w http.ResponseWriter, q *http.Request) {
			given := q.URL.Query()
			s.downloadFiles(w, q, &FilesOnTarget{Name: q.PathValue("name"), Backup: given.Get("backup"), Disks: given.Get("disks")})
		})
	download := fileDownload(ofVM, "download-vm-files", "Download a file or a folder of a VM's backup or snapshot")
	download.Parameters = append(download.Parameters,
		query("snapshot", "read this snapshot, and no backup", huma.TypeString), query("target", "default: any", huma.TypeString))
	r.stream(v1.RoleOwn, download, func(w http.ResponseWriter, q *http.Request) {
		given := q.URL.Query()
		s.downloadFiles(w, q, &FilesOfVM{
			Name: q.PathValue("name"), Snapshot: given.Get("snapshot"), Backup: given.Get("backup"), Target: given.Get("target"), Disks: given.Get("disks"),
		})
	})
}

func (s *Server) listFiles(ctx context.Context, in fileInput, page FilePage) (*body[v1.FileListing], error) {
	source, err := in.source()
	if err != nil {
		return nil, err
	}
	return bodyOf(s.control.Files.List(ctx, userOf(ctx), source, page.Path, page.After))
}

func (s *Server) closeFiles(ctx context.Context, in fileInput) error {
	source, err := in.source()
	if err != nil {
		return err
	}
	return s.control.Files.Close(ctx, userOf(ctx), source)
}

// fileTypes has the media type of each format. A guest's file never gets one that a browser would show or run.
var fileTypes = map[string]string{v1.FileFormatRaw: "application/octet-stream", v1.FileFormatZip: "application/zip", v1.FileFormatStream: v1.FileStreamType}

func fileDownload(route, id, summary string) huma.Operation {
	op := operation(http.MethodGet, route+"/content", id, summary)
	op.Parameters = []*huma.Param{
		path("name"),
		query("backup", "as for the listing", huma.TypeString),
		query("disks", "as for the listing", huma.TypeString),
		query("path", "the file or the folder", huma.TypeString),
		query("format", "raw, zip or stream; default: raw for a file, and zip for a folder", huma.TypeString),
		query("skip-unreadable", "a zip file lists what cannot be read; otherwise that breaks the download off", huma.TypeBoolean),
	}
	content := map[string]*huma.MediaType{}
	for _, kind := range fileTypes {
		content[kind] = &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}
	}
	op.Responses = map[string]*huma.Response{"200": {Description: "the content; the connection breaks if it cannot be completed", Content: content}}
	return op
}

func fileSelection(given url.Values) (files.Selection, error) {
	s := files.Selection{Path: given.Get("path"), Format: given.Get("format")}
	if text := given.Get("skip-unreadable"); text != "" {
		var err error
		if s.SkipUnreadable, err = strconv.ParseBool(text); err != nil {
			return s, fault.Field("skip-unreadable", "found %.20q, expected true or false", text)
		}
	}
	return s, nil
}

// downloadFiles answers with a file or a folder of a guest.
func (s *Server) downloadFiles(w http.ResponseWriter, q *http.Request, in fileInput) {
	d, err := s.beginFileDownload(q, in)
	if err != nil {
		fail(w, q, err)
		return
	}
	defer d.Close()
	name := d.Root.Name
	switch d.Format {
	case v1.FileFormatRaw:
		w.Header().Set("Content-Length", strconv.FormatUint(d.Root.Size, 10))
	case v1.FileFormatZip:
		name += ".zip"
	}
	w.Header().Set("Content-Type", fileTypes[d.Format])
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	w.WriteHeader(http.StatusOK) // the audit log gets its entry before the client gets a byte
	if q.Method == http.MethodHead {
		return // the server would discard the content as fast as it is read
	}
	out := newStallWriter(w)
	if err = out.FlushError(); err == nil {
		err = d.Send(flushingWriter{out})
	}
	if err != nil {
		panic(http.ErrAbortHandler) // so that the client does not take the file for whole
	}
}

func (s *Server) beginFileDownload(q *http.Request, in fileInput) (*files.Download, error) {
	ctx := q.Context()
	source, err := in.source()
	if err != nil {
		return nil, err
	}
	selection, err := fileSelection(q.URL.Query())
	if err != nil {
		return nil, err
	}
	audit := func(backup, snapshot string) {
		detail := fmt.Sprintf("backup=%.128s", backup)
		if snapshot != "" {
			detail = fmt.Sprintf("snapshot=%.63s", snapshot)
		}
		noteAudit(ctx, q.PathValue("name"), fmt.Sprintf("%s path=%q", detail, selection.ShortPath()))
	}
	audit(source.Backup, source.Snapshot)
	d, err := s.control.Files.Download(ctx, userOf(ctx), source, selection)
	if err == nil {
		audit(d.Source.Backup, d.Source.Snapshot)
	}
	return d, err
}
