package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/hv/migrate"
	"ringo/internal/limits"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/node/log"
)

// Statuses of a v1.Error. They have the numbers of HTTP.
const (
	BadRequest     = 400
	NotFound       = 404
	Conflict       = 409
	Stale          = 412
	Invalid        = 422
	TooMany        = 429
	Internal       = 500
	NotImplemented = 501
	PeerFailed     = 502
	Unavailable    = 503
	Timeout        = 504
	NoSpace        = 507
)

// Text returns the text of an error as it may be shown and kept: printable, and cut to limits.ErrorText.
func Text(s string) string { return log.Printable(limits.Cut(s, limits.ErrorText)) }

// New makes a *v1.Error.
func New(status int, found, do string) error {
	return &v1.Error{Status: status, Found: Text(found), Do: limits.Cut(do, limits.ProblemText)}
}

// Describe classifies the error of the request asked. It lists no VMs.
func Describe(asked string, err error) *v1.Error { return describe(asked, err, message(err)) }

// DescribeFully is Describe for a user who sees all VMs.
func DescribeFully(asked string, err error) *v1.Error { return describe(asked, err, err.Error()) }

func describe(asked string, err error, text string) *v1.Error {
	var known *v1.Error
	if errors.As(err, &known) {
		e := *known
		e.Asked, e.Found, e.Do = asked, limits.Cut(e.Found, limits.ErrorText), limits.Cut(e.Do, limits.ProblemText)
		return &e
	}
	e := &v1.Error{Status: Internal, Asked: asked, Found: Text(text), Do: "the node's log may say more"}
	var precheck migrate.PrecheckError
	if errors.As(err, &precheck) {
		e.Status, e.Do = Conflict, "fix that, or choose another node"
		if strings.Contains(e.Found, bundle.ErrUnknownKey.Error()) {
			e.Do = "the destination runs an earlier version, which lacks a key of the definition, such as tags or notes; update it, or remove the key with ringoctl vm set --unset"
		}
		return e
	}
	var wrong bundle.Problems
	if errors.As(err, &wrong) && len(wrong) > 0 {
		e.Status, e.Do = Invalid, "fix the lines that it names; docs/reference/bundle.md has all keys"
		if wrong[0].Generated {
			e.Do = "fix the keys that it names; docs/reference/bundle.md has all keys"
		}
		e.Problems = new(shown(problemsOf(wrong)))
		return e
	}
	for _, k := range kinds {
		if errors.Is(err, k.err) {
			e.Status, e.Do = k.status, k.do
			break
		}
	}
	return e
}

// Summary is an error without request and advice; empty for nil.
func Summary(err error) string {
	if err == nil {
		return ""
	}
	var e *v1.Error
	if errors.As(err, &e) {
		return Text(e.Found)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "it does not answer"
	}
	return Text(cmp.Or(message(err), "it does not answer"))
}

// message is an error's text without the names of other VMs, which its reader may not be allowed to see.
func message(err error) string {
	text := err.Error()
	if errors.Is(err, errdefs.ErrNoVM) {
		text, _, _ = strings.Cut(text, "; there are: ")
	}
	return text
}

// NoMemory refuses new work for lack of host memory.
func NoMemory(what string) error {
	return New(Unavailable,
		fmt.Sprintf("%v: the node has none left for %s; running VMs go on", admission.ErrNoMemory, what), "stop a VM or migrate one away, and look at ringoctl node show")
}

// Reserve charges n bytes to an account, or fails with NoMemory.
func Reserve(a *budget.Account, n uint64, what string) error {
	if !a.Take(n) {
		return NoMemory(what)
	}
	return nil
}
