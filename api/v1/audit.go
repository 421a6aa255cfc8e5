package v1

import (
	"net/url"
	"strconv"
	"time"
)

// Results of an AuditEntry.
const (
	AuditDone     = "done"
	AuditStarted  = "started" // a stream, a request to a guest, or a task; a task's end gets its own entry
	AuditRefused  = "refused" // for lack of a login or of rights
	AuditFailed   = "failed"
	AuditCanceled = "canceled"
)

// AuditTask is the action of an entry that records the end of a task.
const AuditTask = "task"

// AuditEntry records one action of a user.
type AuditEntry struct {
	Seq     uint64    `json:"seq" doc:"counts the entries of its node"`
	Time    time.Time `json:"time"`
	Node    string    `json:"node,omitempty"`
	User    string    `json:"user,omitempty" doc:"absent if nobody has authenticated"`
	UserID  string    `json:"user-id,omitempty" doc:"for a task: distinguishes the user from earlier ones of the same name"`
	By      string    `json:"by,omitempty" enum:"session,token,certificate,console,key-folder,node" doc:"node: another node made the request, as a step of the user's"`
	Token   string    `json:"token,omitempty" doc:"the token's name, or its ID"`
	From    string    `json:"from,omitempty" doc:"the client's address"`
	Via     string    `json:"via,omitempty" doc:"the node that has forwarded the request"`
	Action  string    `json:"action" doc:"the operation's ID in this description, a command of the console, or task"`
	Object  string    `json:"object,omitempty"`
	VM      string    `json:"vm,omitempty" doc:"the present name of the VM that it concerns; object has the name at the time"`
	VMID    string    `json:"vm-id,omitempty" doc:"that VM's ID"`
	Detail  string    `json:"detail,omitempty" doc:"arguments, or the result of a task"`
	Result  string    `json:"result" enum:"done,started,refused,failed,canceled"`
	Error   string    `json:"error,omitempty"`
	Task    string    `json:"task,omitempty" doc:"the ID of the task that has started or ended"`
	Seconds float64   `json:"seconds,omitempty" doc:"how long the task took"`
	Omitted int       `json:"omitted,omitempty" doc:"number of earlier entries that were dropped by the rate limit"`
}

// Audit is the answer of GET /v1/audit.
type Audit struct {
	Entries  []AuditEntry `json:"entries" doc:"the newest first"`
	Warnings []string     `json:"warnings,omitempty" doc:"the nodes whose entries are missing, or are not stored"`
}

// AuditQuery chooses entries; it is the query of GET /v1/audit.
type AuditQuery struct {
	User   string    `query:"user" maxLength:"63"`
	Action string    `query:"action" maxLength:"63"`
	Object string    `query:"object" maxLength:"255" doc:"a part of the object's name"`
	Since  time.Time `query:"since"`
	Before time.Time `query:"before"`
	Limit  int       `query:"limit" minimum:"0" maximum:"10000" doc:"number of entries, the newest first. Default: 200"`
	Local  bool      `query:"local" doc:"leave out the other nodes of the cluster"`
}

// Encode returns the query of a URL.
func (q AuditQuery) Encode() string {
	v := url.Values{}
	for key, text := range map[string]string{"user": q.User, "action": q.Action, "object": q.Object} {
		if text != "" {
			v.Set(key, text)
		}
	}
	for key, t := range map[string]time.Time{"since": q.Since, "before": q.Before} {
		if !t.IsZero() {
			v.Set(key, t.Format(time.RFC3339Nano))
		}
	}
	v.Set("limit", strconv.Itoa(q.Limit))
	v.Set("local", strconv.FormatBool(q.Local))
	return v.Encode()
}
