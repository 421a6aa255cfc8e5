package server

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/proxy"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/node/audit"
)

// Refusals, and the requests of users who cannot change VMs, may not push the other entries out of the
// audit log. Each user, and all who have not authenticated together, get auditBurst of them at once
// and then one in each auditInterval. The rest is counted.
const (
	auditBurst    = 100
	auditInterval = time.Minute
)

// auditor writes the API's entries of the audit log.
type auditor struct {
	log *audit.Log

	mu     sync.Mutex
	quotas map[string]auditQuota // by user
}

type auditQuota struct {
	until   time.Time // when the whole burst is free again
	omitted int
}

// record adds an entry about a user with a role, and waits until it is stored.
func (a *auditor) record(e v1.AuditEntry, role string) {
	if e.Result != v1.AuditRefused && keys.Allows(role, v1.RoleOperate) || a.admit(&e) {
		a.log.Record(e)
		a.log.Flush()
	}
}

// refused adds the entry of a refusal.
func (a *auditor) refused(e v1.AuditEntry, action, object string, why error) {
	e.Action = action
	e.Object = object
	e.Result = v1.AuditRefused
	e.Error = why.Error()
	if a.admit(&e) {
		a.log.Record(e)
	}
}

// admit takes an entry from its user's quota.
func (a *auditor) admit(e *v1.AuditEntry) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if a.quotas == nil {
		a.quotas = map[string]auditQuota{}
	}
	maps.DeleteFunc(a.quotas, func(_ string, q auditQuota) bool { return q.omitted == 0 && q.until.Before(now) })
	q := a.quotas[e.User]
	if q.until.Before(now) {
		q.until = now
	}
	free := q.until.Sub(now) < auditBurst*auditInterval
	if free {
		e.Omitted, q.omitted, q.until = q.omitted, 0, q.until.Add(auditInterval)
	} else {
		q.omitted++
	}
	a.quotas[e.User] = q
	return free
}

// entryOf begins the entry of a request with who has sent it; who may be nil.
func (s *Server) entryOf(q *http.Request, who *auth.Identity) v1.AuditEntry {
	e := v1.AuditEntry{From: proxy.Address(q)}
	if who != nil {
		e.User, e.By, e.Token = who.Name, who.Method, who.Token
		e.VM, e.VMID = who.VM.Name, string(who.VM.ID)
	}
	if o, ok := s.proxy.OriginOf(q); ok {
		e.Via = o.Node
		e.By = o.By
		e.Token = o.Token
		e.From = o.From
	}
	return e
}

// audited reports whether an allowed call of an operation is recorded. That is
// so for every operation that changes something, or that reaches into a guest
// or its data.
func audited(op *huma.Operation) bool {
	switch op.OperationID {
	case "check-settings", "plan-restore", "check-cluster-settings", "propose-totp", "send-upload", "send-backup-files", applianceOperation, receiveOperation: // no change; or parts of a recorded one
		return false
	case "write-volume", "zero-volume", "flush-volume": // parts of open-volume
		return false
	case "open-console", "open-second-console", "open-screen", "get-screenshot", "connect-vsock":
		return true
	}
	return op.Method != http.MethodGet || strings.HasPrefix(op.OperationID, "download-")
}

var pathParameter = lazyregexp.New(`{(\w+)}`)

// objectOf is what the path of a request names, such as main/web.
func objectOf(op *huma.Operation, q *http.Request) string {
	var names []string
	for _, p := range pathParameter.FindAllStringSubmatch(op.Path, -1) {
		names = append(names, q.PathValue(p[1]))
	}
	return strings.Join(names, "/")
}

// Fields of request bodies that are recorded; none of them is ever a secret. The first of objectFields
// that is there names the object, if the path does not.
var (
	objectFields = []string{"name", "volume", "lun", "unit", "node", "member", "site", "portal"}
	detailFields = []string{"rights", "members", "add", "remove", "hosts", "to", "size", "copies", "luns", "san", "share", "device", "image", "file", "force", "dry-run", "template", "from", "erase", "decrypt", "method", "days", "role", "tags", "all-vms", "new-password", "reset-totp", "kind", "object", "for", "names", "write"}
)

// describe completes an entry from the body of its request.
func describe(e *v1.AuditEntry, request []byte) {
	fields := decoded[map[string]any](request)
	var details []string
	for _, name := range slices.Concat(objectFields, detailFields) {
		if text, ok := fields[name].(string); ok {
			fields[name] = limits.Cut(text, limits.ProblemText)
		}
		switch v, ok := fields[name]; {
		case !ok || v == "" || v == false || v == any(e.Object):
		case e.Object == "" && slices.Contains(objectFields, name):
			e.Object = fmt.Sprint(v)
		default:
			details = append(details, name+"="+strings.Trim(string(encoded(v)), `"`))
		}
	}
	e.Detail = cmp.Or(e.Detail, strings.Join(details, " "))
}

// conclude completes an entry from the answer.
func conclude(e *v1.AuditEntry, status int, answer []byte) {
	switch {
	case status == http.StatusAccepted:
		e.Result, e.Task = v1.AuditStarted, decoded[v1.Task](answer).ID
	case status < http.StatusBadRequest && e.Action == v1.ActionShutdown+"-vm": // the guest may ignore it
		e.Result = v1.AuditStarted
	case status < http.StatusBadRequest:
		e.Result = v1.AuditDone
	case status == http.StatusForbidden:
		e.Result, e.Error = v1.AuditRefused, decoded[v1.Error](answer).Found
	default:
		e.Result, e.Error = v1.AuditFailed, cmp.Or(decoded[v1.Error](answer).Found, http.StatusText(status))
	}
}

// mayQuoteSecret reports whether an answer with a status may repeat a secret of its request: errors
// about bad input quote it, and only the recorded fields are known to hold none.
func mayQuoteSecret(status int, request []byte) bool {
	if len(request) == 0 || status != http.StatusBadRequest && status != http.StatusUnprocessableEntity {
		return false
	}
	fields := decoded[map[string]any](request)
	for name := range fields {
		if !slices.Contains(objectFields, name) && !slices.Contains(detailFields, name) {
			return true
		}
	}
	return fields == nil
}

type entryKey struct{}

// withEntry is a request whose handler can call noteAudit.
func withEntry(q *http.Request, e *v1.AuditEntry) *http.Request {
	return q.WithContext(context.WithValue(q.Context(), entryKey{}, e))
}

// noteAudit lets a handler name the object and the details of its request.
func noteAudit(ctx context.Context, object, detail string) {
	if e, ok := ctx.Value(entryKey{}).(*v1.AuditEntry); ok {
		e.Object, e.Detail = object, detail
	}
}

// addAuditDetail lets a handler add to the details of its request.
func addAuditDetail(ctx context.Context, detail string) {
	if e, ok := ctx.Value(entryKey{}).(*v1.AuditEntry); ok {
		e.Detail = strings.TrimSpace(e.Detail + " " + detail)
	}
}

// noteNewVM names the VM that a request has defined. Its path names none, so the VM was not resolved beforehand.
func noteNewVM(ctx context.Context, c *control.Control, name string) {
	e, audited := ctx.Value(entryKey{}).(*v1.AuditEntry)
	if vm, err := c.VMs.Resolve(name); audited && err == nil {
		e.VM, e.VMID = vm.Name, string(vm.ID)
	}
}

// noteChanges names what a new ringo.yaml changes.
func noteChanges(ctx context.Context, changes []v1.SettingsChange) {
	var objects, details []string
	for _, c := range changes {
		objects = append(objects, cmp.Or(c.Name, c.Key))
		details = append(details, strings.TrimSpace(c.Action+" "+c.Key+" "+c.Name))
	}
	noteAudit(ctx, strings.Join(objects, ", "), strings.Join(details, ", "))
}

// recordRequest prepares the entry of a JSON operation. Its handler gets the request that is returned.
func (s *Server) recordRequest(q *http.Request, op *huma.Operation) (_ *http.Request, record func(request []byte, status int, answer []byte)) {
	who := auth.From(q.Context())
	e := s.entryOf(q, who)
	e.Action, e.Object = op.OperationID, objectOf(op, q)
	q = withEntry(q, &e)
	return q, func(request []byte, status int, answer []byte) {
		describe(&e, request)
		conclude(&e, status, answer)
		if mayQuoteSecret(status, request) {
			e.Error = "the request is not valid"
		}
		s.audit.record(e, who.Ceiling())
	}
}

// streamRecorder is the answer of a handler that writes by itself. A stream is recorded when it
// begins, and any other answer when it is complete.
type streamRecorder struct {
	http.ResponseWriter
	auditor *auditor
	role    string
	entry   v1.AuditEntry
	stream  bool // the request is a GET
	status  int
	answer  []byte // its beginning
}

// maxRecorded is how much of an answer is kept to find its error or its task.
const maxRecorded = 16 << 10

func (s *Server) recordStream(w http.ResponseWriter, q *http.Request, op *huma.Operation) *streamRecorder {
	who := auth.From(q.Context())
	r := &streamRecorder{ResponseWriter: w, auditor: &s.audit, role: who.Ceiling(), entry: s.entryOf(q, who), stream: q.Method == http.MethodGet}
	r.entry.Action, r.entry.Object = op.OperationID, objectOf(op, q)
	return r
}

// WriteHeader begins the answer.
func (r *streamRecorder) WriteHeader(status int) {
	if r.status == 0 {
		r.status = status
		if r.stream && status < http.StatusBadRequest {
			r.entry.Result = v1.AuditStarted
			r.auditor.record(r.entry, r.role)
		}
	}
	r.ResponseWriter.WriteHeader(status)
}

// Write writes to the response body.
func (r *streamRecorder) Write(p []byte) (int, error) {
	if r.status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	if r.entry.Result == "" && len(r.answer)+len(p) <= maxRecorded {
		r.answer = append(r.answer, p...)
	}
	return r.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController find the connection.
func (r *streamRecorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

func (r *streamRecorder) end() {
	if r.entry.Result == "" {
		conclude(&r.entry, cmp.Or(r.status, http.StatusOK), r.answer)
		r.auditor.record(r.entry, r.role)
	}
}
