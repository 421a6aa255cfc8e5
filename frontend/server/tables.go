package server

import (
	"net/http"
	"strings"

	"ringo/api/keys"
	"ringo/control/replicated"
)

const tablesPath = "/v1/directory/tables"

// exchangeTables answers POST /v1/directory/tables. The answer has secrets, so it is for nodes alone.
func (s *Server) exchangeTables(w http.ResponseWriter, r *http.Request) {
	var in replicated.Exchange
	s.fromSystem(w, r, &in, func(sender string) {
		if strings.HasPrefix(sender, keys.FolderSender) {
			refuse(w, r, http.StatusForbidden, "this is for nodes", "")
			return
		}
		reply(w, http.StatusOK, s.control.Tables.Receive(in))
	})
}
