package server

import (
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	v1 "ringo/api/v1"
	"ringo/frontend/vmtable"
)

const inventoryOperation = "get-inventory"

func (s *Server) inventoryRoute(r *routes) {
	const csvType = "text/csv"
	get := filtered(operation(http.MethodGet, "/v1/inventory", inventoryOperation, "List the VMs of the cluster as a CSV file"))
	get.Responses = map[string]*huma.Response{"200": {
		Description: "a row for each VM; one whose node does not answer has the state unknown",
		Content:     map[string]*huma.MediaType{csvType: {Schema: &huma.Schema{Type: huma.TypeString}}},
	}}
	r.stream(v1.RoleView, get, func(w http.ResponseWriter, q *http.Request) {
		all := s.control.Locator.List(q.Context(), userOf(q.Context()))
		w.Header().Set("Content-Type", csvType+"; charset=utf-8")
		w.Header().Set("Content-Disposition", `attachment; filename="vms.csv"`)
		_ = vmtable.Write(w, all) // fails only if the client has disconnected
	})
}
