package server

import (
	"context"
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
)

const (
	restorePath = "/v1/backup-restores"
	tarType     = "application/x-tar"
	// maxIgnored is how much of a body is read that a restore does not need, so that its sender gets the answer.
	maxIgnored = 32 << 20
)

func (s *Server) backupRoutes(r *routes) {
	tar := map[string]*huma.MediaType{tarType: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}
	get := operation(http.MethodGet, "/v1/vms/{name}/exports/{id}/backup", "download-backup", "Download an export as a backup folder in a tar file, and end it")
	get.Parameters = []*huma.Param{path("name"), path("id")}
	get.Responses = map[string]*huma.Response{"200": {Description: "the file; after an error the connection breaks", Content: tar}}
	r.stream(v1.RoleAdminister, get, s.downloadBackup)

	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, restorePath, "restore-backup", "Restore a VM from a backup, in a task that requests the backup's files")),
		func(ctx context.Context, in *body[v1.RestoreBackup]) (*body[v1.Task], error) {
			return taskBody(s.control.Restores.Start(ctx, userOf(ctx), in.Body))
		})
	send := operation(http.MethodPatch, restorePath+"/{id}", "send-backup-files", "Send the files that a restore has requested, in order; the answer lists the next ones")
	send.Parameters = []*huma.Param{path("id"), query("turn", "the value from the last answer; with any other, as in the first request, the body is ignored", huma.TypeInteger)}
	send.RequestBody = &huma.RequestBody{Required: true, Content: tar}
	send.Responses = map[string]*huma.Response{"200": {Description: "the files to send next", Content: r.json(v1.WantedFiles{})}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	r.stream(v1.RoleAdminister, send, s.sendBackupFiles)
}

func (s *Server) downloadBackup(w http.ResponseWriter, r *http.Request) {
	begun := false
	err := s.control.Exports.Archive(r.Context(), userOf(r.Context()), r.PathValue("name"), r.PathValue("id"), func(name string) io.Writer {
		begun = true
		w.Header().Set("Content-Type", tarType)
		w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush() // the first chunk may be far into the disk
		return w
	})
	if err != nil && begun {
		panic(http.ErrAbortHandler) // a browser then discards the file; the task has the reason
	} else if err != nil {
		fail(w, r, err)
	}
}

func (s *Server) sendBackupFiles(w http.ResponseWriter, r *http.Request) {
	var wanted v1.WantedFiles
	files := newStallReader(w, r)
	turn, err := number(r, "turn", 0)
	if err == nil {
		wanted, err = s.control.Restores.Send(r.Context(), r.PathValue("id"), turn, files)
	}
	_, _ = io.CopyN(io.Discard, files, maxIgnored)
	if err != nil {
		fail(w, r, err)
		return
	}
	reply(w, http.StatusOK, wanted)
}
