package errcode

import "slices"

// Code is the kind of an error. A released code keeps its name, status and meaning.
type Code string

// The codes. All describes them.
const (
	BadRequest      Code = "bad-request"
	Unauthenticated Code = "unauthenticated"
	Forbidden       Code = "forbidden"
	NotFound        Code = "not-found"
	NoVM            Code = "no-vm"
	NoCluster       Code = "no-cluster"
	NoRoute         Code = "no-route"
	Conflict        Code = "conflict"
	Exists          Code = "exists"
	InUse           Code = "in-use"
	NoMemory        Code = "no-memory"
	EarlierVersion  Code = "earlier-version"
	Locked          Code = "locked"
	Decrypts        Code = "decrypts"
	TaskFailed      Code = "task-failed"
	Stale           Code = "stale"
	TooLarge        Code = "too-large"
	Invalid         Code = "invalid"
	UnknownField    Code = "unknown-field"
	NoVersion       Code = "version-required"
	TooMany         Code = "too-many"
	Internal        Code = "internal"
	NotImplemented  Code = "not-implemented"
	PeerFailed      Code = "peer-failed"
	Unavailable     Code = "unavailable"
	Timeout         Code = "timeout"
	NoSpace         Code = "no-space"
)

// Description has the HTTP status and the meaning of a code.
type Description struct {
	Code    Code
	Status  int
	Meaning string
}

// All describes every code. Of the codes that share an HTTP status, the first
// is the general one.
func All() []Description {
	return []Description{
		{BadRequest, 400, "the request is malformed; also for 405, 408, 415, 416 and 431"},
		{Unauthenticated, 401, "the credentials are missing or not valid"},
		{Forbidden, 403, "the user may not do this"},
		{NotFound, 404, "the object does not exist"},
		{NoVM, 404, "the VM does not exist"},
		{NoCluster, 404, "the node is in no cluster"},
		{NoRoute, 404, "the node's version lacks the path or the method"},
		{Conflict, 409, "the current state does not allow this"},
		{Exists, 409, "the name is taken"},
		{InUse, 409, "the object is in use"},
		{NoMemory, 409, "the node has too little memory for the VM"},
		{EarlierVersion, 409, "the cluster has to be upgraded or finalized first"},
		{Locked, 409, "an encrypted pool is locked"},
		{Decrypts, 409, "data would leave an encrypted pool; set decrypt"},
		{TaskFailed, 409, "a task in the history has failed; its own code is not kept"},
		{Stale, 412, "the object has changed since it was read"},
		{TooLarge, 413, "the body is too large"},
		{Invalid, 422, "a value or a file is not valid"},
		{UnknownField, 422, "the node's version lacks a field or a query parameter"},
		{NoVersion, 428, "If-Match is missing"},
		{TooMany, 429, "a limit on requests, tasks or connections is reached"},
		{Internal, 500, "a fault of Ringo or of the hardware"},
		{NotImplemented, 501, "the node cannot do this"},
		{PeerFailed, 502, "another node or a server has failed"},
		{Unavailable, 503, "the node cannot do this now"},
		{Timeout, 504, "the operation has not ended in time, and may still take effect"},
		{NoSpace, 507, "the storage is full"},
	}
}

// Status returns the HTTP status of a code; 500 for an unknown one.
func (c Code) Status() int {
	all := All()
	if i := slices.IndexFunc(all, func(d Description) bool { return d.Code == c }); i >= 0 {
		return all[i].Status
	}
	return 500
}

// OfStatus returns the general code of an HTTP status.
func OfStatus(status int) Code {
	for _, d := range All() {
		if d.Status == status {
			return d.Code
		}
	}
	if status/100 == 4 {
		return BadRequest
	}
	return Internal
}
