package server

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/frontend/server/auth"
)

// A user whose role is limited by tags may call the operations on a VM that has
// one of these tags, and the operations that have a scopeKey. All other
// operations are refused, so a new operation is safe by default.
const (
	scopeKey = "x-ringo-scope"
	// onTemplateKey marks the operations of the role own that an owner may call on a template.
	onTemplateKey = "x-ringo-template"
	vmPrefix      = "/v1/vms/{name}"
)

// receiveOperation is the destination's side of a live migration.
const receiveOperation = "receive-vm"

// personal marks an operation that concerns only the user who calls it.
func personal(op huma.Operation) huma.Operation {
	mark(&op, scopeKey, "personal")
	return op
}

// filtered marks an operation whose handler leaves out the VMs that the user does not see.
func filtered(op huma.Operation) huma.Operation {
	mark(&op, scopeKey, "filtered")
	return op
}

func onTemplate(op huma.Operation) huma.Operation {
	mark(&op, onTemplateKey, true)
	return op
}

// vmOf is the VM that a request is about, or empty.
func vmOf(op *huma.Operation, q *http.Request) string {
	if strings.HasPrefix(op.Path, vmPrefix) {
		return q.PathValue("name")
	}
	return ""
}

// allowed refuses a user who lacks the role, or has it only for other VMs.
func (r *routes) allowed(w http.ResponseWriter, q *http.Request, op *huma.Operation) bool {
	r.server.resolve(op, q)
	who, role := auth.From(q.Context()), op.Extensions[roleKey].(string)
	vm, right := vmOf(op, q), rightOf(op, role)
	var vmTags func() []string
	if vm != "" {
		vmTags = func() []string { return r.server.tagsOfVM(who) }
	}
	var why string
	switch {
	case who.Role == v1.RoleNone && role == v1.RoleMonitor && op.Extensions[scopeKey] != nil: // the user's own account
		return true
	case !who.Narrow(right, vmTags):
		why = lacking(who, role, right)
	case len(who.Tags) == 0 || op.Extensions[scopeKey] != nil || vm != "" && r.server.seesVM(who):
		if role != v1.RoleOwn || op.Extensions[onTemplateKey] != nil {
			return true
		}
		err := r.server.control.Owners.CheckChange(who.User, vm)
		if err == nil {
			return true
		}
		why = fault.Summary(err)
	default:
		why = "the role of " + who.Name + " is limited to the VMs with the tag " + strings.Join(who.Tags, " or ")
	}
	r.server.audit.refused(r.server.entryOf(q, who), op.OperationID, objectOf(op, q), errors.New(why))
	refuse(w, q, http.StatusForbidden, why, "ask an administrator")
	return false
}

// lacking says why a user may not call an operation for any VM.
func lacking(who *auth.Identity, role string, right keys.Rights) string {
	if role == v1.RoleExport {
		role += " or " + v1.RoleAdminister
	}
	switch names := right.Names(); {
	case !who.InGroups():
		return who.Name + " has the role " + who.Role + "; this needs " + role
	case len(names) > 0:
		return who.Name + " lacks the right " + names[0] + ", which is a part of the role " + role
	}
	return who.Name + " lacks the role " + role
}

var errAccessEnded = errcode.Forbidden.New("the user's credentials or rights have changed since the request began", "send it again")

// checkAccess fails if a request that was allowed has lost its access since. vm is the one that it is
// about, or empty.
func (s *Server) checkAccess(who *auth.Identity, vm string) error {
	if !s.auth.Valid(who, time.Now()) || vm != "" && who.DependsOnTags() && !s.seesVM(who) {
		return errAccessEnded
	}
	return s.checkSameVM(who)
}

// seesVM reports whether the user has the rights of the request for its VM.
func (s *Server) seesVM(who *auth.Identity) bool { return who.HoldsFor(s.tagsOfVM(who)) }

// tagsOfVM returns the tags of the request's VM, whatever its name is by now.
func (s *Server) tagsOfVM(who *auth.Identity) []string {
	if who.Lost != nil {
		return who.Lost.Tags
	}
	return s.control.VMs.Tags(who.VM.Selector())
}

// endWithAccess closes the connection of a long request as soon as its user is removed or gets other
// rights, its token is revoked, its session is ended, or the VM that it is about loses the user's tag. stop ends
// the watch.
func (s *Server) endWithAccess(q *http.Request, vm string) (stop func()) {
	who := auth.From(q.Context())
	c, ok := q.Context().Value(connKey{}).(*conn)
	if !ok {
		return func() {}
	}
	ctx, stop := context.WithCancel(context.Background())
	users := s.control.Users.Watch()
	ended, done := s.auth.BeginStream(who)
	s.spawn("the watch over a request", func() {
		defer users.Close()
		defer done()
		var vms <-chan struct{}
		limited := vm != "" && who.DependsOnTags()
		if limited {
			w := s.cfg.Node.VMs.Watch()
			defer w.Close()
			vms = w.C
		}
		var beat <-chan time.Time
		if who.CanExpire() { // nothing announces the end of that access
			beat = time.Tick(beatTime)
		}
		for open := true; open && !s.auth.Revoked(who) && (!limited || s.seesVM(who)); {
			select {
			case _, open = <-ended:
			case <-users.C:
			case <-vms:
			case <-beat:
			case <-ctx.Done():
				return
			}
		}
		if ctx.Err() == nil {
			_ = c.Close() // the handler fails at its next read or write
		}
	})
	return stop
}

// errorFor describes the error of a user's request. Only one who sees all VMs gets their names.
func errorFor(who *auth.Identity, err error) *v1.Error {
	describe := fault.DescribeFully
	if len(who.Tags) > 0 || who.Forwarded { // members ask all others for each VM, and need no list
		describe = fault.Describe
	}
	e := describe(who.Request, err)
	if who.Stale && e.Status == http.StatusNotFound {
		e.Advise("this node is cut off, or the cluster has no quorum, so it may not know of it; ask another node")
	} else if len(who.Unheard) > 0 && e.Code == errcode.NoVM {
		e.Advise("it may be on a node that does not answer: " + strings.Join(who.Unheard, ", "))
	}
	return e
}

// seenVMs returns which VMs of this node a user sees.
func (s *Server) seenVMs(u users.User) func(vm string) bool {
	if len(u.Tags) == 0 {
		return func(string) bool { return true }
	}
	seen := map[string]bool{}
	for _, v := range s.cfg.Node.VMs.List() {
		seen[v.Name()] = u.Sees(s.control.VMs.Tags(v.Name()))
	}
	return func(vm string) bool { return seen[vm] }
}

// seesTask reports whether a user may see a task. A user with tags sees only
// their own tasks, and the ID excludes the tasks of a removed user of the same
// name. A directory user has no ID, and may have taken over another user's
// name. Such a user must therefore also be able to see the task's VM.
func seesTask(u users.User, t v1.Task, tagsOf func(v1.Task) []string) bool {
	return len(u.Tags) == 0 || t.User == u.Name && t.UserID == u.ID && (!keys.IsExternal(u.Name) || u.Sees(tagsOf(t)))
}

// nodeFor is a node without what names VMs, for a user with tags.
func nodeFor(u users.User, n v1.Node) v1.Node {
	if len(u.Tags) > 0 {
		n.Health, n.Moves, n.Update = briefHealth(n.Health), nil, nil
		n.Security = nil
	}
	return n
}

func briefHealth(h v1.Health) v1.Health {
	return v1.Health{OK: h.OK, Problems: []string{}, NotReady: h.NotReady}
}

// clusterFor is a copy of a cluster with the VMs that a user sees.
func clusterFor(u users.User, c v1.Cluster) v1.Cluster {
	if len(u.Tags) == 0 {
		return c
	}
	c.VMs = slices.DeleteFunc(slices.Clone(c.VMs), func(v v1.ClusterVM) bool { return !u.Sees(v.Tags) })
	c.Moves = slices.DeleteFunc(slices.Clone(c.Moves), func(m v1.Moving) bool {
		return !slices.ContainsFunc(c.VMs, func(v v1.ClusterVM) bool { return v.Name == m.VM })
	})
	c.Members, c.Shortfall, c.Update = slices.Clone(c.Members), "", nil
	for i := range c.Members {
		c.Members[i].Health = briefHealth(c.Members[i].Health)
	}
	return c
}

// eventFilter limits an event stream to the VMs that a user sees.
type eventFilter struct {
	user   users.User
	sent   map[string]bool // the VMs that the client knows
	tagsOf func(v1.Task) []string
	server *Server
}

// apply returns the event that is sent in the place of one; no name: none is.
func (f *eventFilter) apply(name string, data []byte) (string, []byte) {
	switch name {
	case v1.EventVM:
		v := decoded[v1.VM](data)
		if !f.user.Sees(v.Latest().Tags) {
			return f.gone(v1.Gone{VM: v.Name, ID: v.ID})
		}
		f.sent[v.Name] = true
		return name, data
	case v1.EventGone:
		return f.gone(decoded[v1.Gone](data))
	case v1.EventTask:
		if t := decoded[v1.Task](data); seesTask(f.user, t, f.tagsOf) {
			return name, encoded(f.server.taskFor(f.user, t))
		}
	case v1.EventLoad:
		l := decoded[v1.Loads](data)
		maps.DeleteFunc(l.VMs, func(vm string, _ v1.Load) bool { return !f.sent[vm] })
		l.Warnings = nil
		return name, encoded(l)
	}
	return "", nil
}

func (f *eventFilter) gone(g v1.Gone) (string, []byte) {
	if !f.sent[g.VM] {
		return "", nil
	}
	delete(f.sent, g.VM)
	return v1.EventGone, encoded(g)
}

// decoded reads as much of JSON as fits a type.
func decoded[T any](data []byte) (v T) {
	_ = json.Unmarshal(data, &v)
	return v
}

// encoded is for the types of v1, which all have a form in JSON.
func encoded(v any) []byte {
	text, _ := json.Marshal(v)
	return text
}
