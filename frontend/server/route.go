package server

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/control/vm/locate"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/proxy"
)

// route returns the member that must answer a request, and the request's path
// on that member. to is "" if this node answers. If the path names this node,
// route rewrites it in r.
func (s *Server) route(r *http.Request, who *auth.Identity) (to, path string, err error) {
	who.Forwarded = proxy.IsForwarded(r)
	if s.cfg.Cluster == nil || who.Forwarded {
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
		if errors.Is(err, locate.ErrLost) && s.standsInFor(r, who, name) {
			err = nil
		}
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

// standsInFor reports whether this node answers a request about a VM whose node is lost. It shows the VM from that node's
// inventory, lists its backups, recovers the VM, and clones a template.
func (s *Server) standsInFor(r *http.Request, who *auth.Identity, name string) bool {
	operation := r.Method + " " + strings.TrimPrefix(r.URL.Path, "/v1/vms/"+name)
	if operation == "POST /recover" {
		return true
	}
	found := s.remoteVM(who, name)
	switch {
	case found == nil:
		return false
	case operation == "POST /provision", operation == "POST /provision/check":
		return found.Template
	case operation == "GET ", operation == "GET /backups", operation == "GET /text" && !found.Partial:
		who.Lost = found
		return true
	}
	return false
}

// remoteVM returns the VM of another member that a name means to a user. It returns nil if there is none, or several.
func (s *Server) remoteVM(who *auth.Identity, name string) *locate.Remote {
	found := slices.DeleteFunc(s.control.Locator.Remote(name), func(v locate.Remote) bool { return !who.Sees(v.Tags) })
	if len(found) != 1 {
		return nil
	}
	return &found[0]
}
