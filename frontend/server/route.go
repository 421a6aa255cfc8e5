package server

import (
	"net/http"
	"strings"

	"ringo/api/bundle"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/proxy"
)

// route returns the member that must answer a request, and the request's path
// on that member. to is "" if this node answers. If the path names this node,
// route rewrites it in r.
func (s *Server) route(r *http.Request, who *auth.Identity) (to, path string, err error) {
	if s.cfg.Cluster == nil || proxy.IsForwarded(r) {
		return "", "", nil
	}
	resource, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1/"), "/")
	name, _, _ := strings.Cut(rest, "/")
	path = proxy.LocalPath(r.URL.Path)
	switch {
	case resource == "nodes" && name == s.cfg.Keys.Name:
		r.URL.Path, r.URL.RawPath = path, proxy.LocalPath(r.URL.RawPath)
	case resource == "nodes":
		to = name
	case resource == "vms" && (bundle.IsName(name) || isSelector(name)):
		to, who.Unheard, err = s.control.Locator.NodeOf(r.Context(), who.User, name)
	case resource == "tasks" && name != "":
		if _, absent := s.control.Tasks.Find(name); absent != nil {
			if to = s.proxy.TaskNode(name); to == "" {
				to = s.control.Locator.NodeOfTask(r.Context(), name)
			}
		}
	default:
		if node := s.replicaNode(r); node != s.cfg.Keys.Name {
			to = node
		}
	}
	return to, path, err
}
