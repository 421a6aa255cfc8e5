package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/cluster/core"
	"ringo/frontend/server/auth"
)

// catchUp brings this node's copy of the cluster state up to date before a
// request that depends on it. Without quorum, the request is answered from the
// old copy, and the answer gets v1.StaleHeader.
func (s *Server) catchUp(w http.ResponseWriter, r *http.Request, who *auth.Identity) {
	if s.cfg.Cluster != nil && s.readsClusterState(r) && errors.Is(s.cfg.Cluster.CatchUp(r.Context()), core.ErrNoQuorum) {
		who.Stale = true
		w.Header().Set(v1.StaleHeader, "no quorum")
	}
}

// readsClusterState reports whether this node needs the cluster's state to
// answer or route a request.
func (s *Server) readsClusterState(r *http.Request) bool {
	path := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/v1/nodes/"+s.cfg.Keys.Name+"/"), "/v1/")
	resource, rest, _ := strings.Cut(path, "/")
	switch resource {
	case "vms":
		name, _, _ := strings.Cut(rest, "/")
		_, absent := s.cfg.Node.VMs.Find(name)
		return (name != "" || r.Method == http.MethodPost) && absent != nil || r.URL.Query().Has("cluster")
	case "definitions", "provision": // a new VM's name must be free on all members
		return true
	case "cluster":
		return r.Method == http.MethodGet
	case "pools", "volumes":
		return s.cfg.Node.Pools.Cluster() != nil
	}
	return false
}

type headerKey struct{}

// markPartial sets v1.MissingHeader in the answer, unless missing is empty.
func markPartial(ctx context.Context, missing []string) {
	if h, ok := ctx.Value(headerKey{}).(http.Header); ok && len(missing) > 0 {
		h.Set(v1.MissingHeader, strings.Join(missing, ", "))
	}
}

// awaitReport holds the answer to a change of VMs back until the other members know of it. The client's next request may
// go to any of them.
func (s *Server) awaitReport(q *http.Request, op *huma.Operation) {
	if s.cfg.Cluster != nil && slices.Contains(definingOperations, op.OperationID) {
		s.cfg.Cluster.AwaitReport(q.Context())
	}
}

// definingOperations change the definitions of VMs without a task.
var definingOperations = []string{
	"create-vm", "create-vm-text", "change-vm", "change-vm-text", "patch-vm", "delete-vm", "delete-vm-with-disks", "unprotect-vm", "convert-vm", "apply-settings",
}
