package server

import (
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
)

func (s *Server) reportRoutes(r *routes) {
	op := operation(http.MethodGet, "/v1/node/report", "get-report", "Describe the machine for troubleshooting, as plain text without secrets")
	op.Parameters = []*huma.Param{query("log", "1: with the first and the newest lines of the log, which name VMs, disks and addresses", huma.TypeString)}
	op.Responses = map[string]*huma.Response{"200": {Description: "the report", Content: map[string]*huma.MediaType{"text/plain": {Schema: &huma.Schema{Type: huma.TypeString}}}}}
	r.stream(v1.RoleView, op, s.report)
}

// report answers GET /v1/node/report.
func (s *Server) report(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, s.cfg.Node.Report(r.URL.Query().Get("log") == "1")) // fails only if the client has disconnected
}
