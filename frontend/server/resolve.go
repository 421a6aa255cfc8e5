package server

import (
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	"ringo/frontend/server/auth"
	"ringo/internal/vmid"
)

// isSelector reports whether the name in a path has the form id:ID.
func isSelector(name string) bool {
	id, ok := vmid.Selected(name)
	return ok && id.Valid()
}

// resolve looks up the VM in a request's path, once. Rights are checked on that VM, and the request ends if its name
// passes to another. A path with id:ID gets the present name, which is all that a handler sees.
//
// A VM that this node does not know stays unresolved, and its handler answers with the error.
func (s *Server) resolve(op *huma.Operation, q *http.Request) {
	if !strings.HasPrefix(op.Path, vmPrefix) {
		return
	}
	who, name := auth.From(q.Context()), q.PathValue("name")
	ref, err := s.control.VMs.Resolve(name)
	if err != nil {
		ref = vmid.Ref{Name: name}
	}
	if err != nil && op.Extensions[onTemplateKey] != nil { // any member clones a template whose disks it reaches
		if who.Lost = s.remoteVM(who, name); who.Lost != nil {
			ref = who.Lost.Ref()
		}
	}
	who.VM = ref
	q.SetPathValue("name", ref.Name)
}

// checkSameVM fails if the name of a request's VM has passed to another VM since it was resolved.
func (s *Server) checkSameVM(who *auth.Identity) error {
	if who.VM.ID == "" {
		return nil
	}
	if now, err := s.control.VMs.Resolve(who.VM.Name); err == nil && !now.Is(who.VM) {
		return errcode.Stale.New("another VM has got the name "+who.VM.Name+" since the request began", "look at it again")
	}
	return nil
}
