package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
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

// New makes a *v1.Error with the general code of its status.
func New(status int, found, do string) error {
	return &v1.Error{Status: status, Code: errcode.OfStatus(status), Found: Text(found), Do: limits.Cut(do, limits.ProblemText)}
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
		e.Code = cmp.Or(e.Code, errcode.OfStatus(e.Status))
		return &e
	}
	e := &v1.Error{Asked: asked, Found: Text(text)}
	e.Code, e.Do = classify(err)
	e.Status = e.Code.Status()
	if wrong, _ := errors.AsType[bundle.Problems](err); len(wrong) > 0 && e.Code == errcode.Invalid {
		e.Problems = new(shown(problemsOf(wrong)))
	}
	return e
}

// classify returns the code and the remedy of an error.
func classify(err error) (code errcode.Code, do string) {
	if precheck, ok := errors.AsType[migrate.PrecheckError](err); ok {
		if errcode.LacksKey(precheck.Error(), "") {
			return errcode.Conflict, "the destination runs an earlier version, which lacks a key of the definition, such as tags or notes; update it, or remove the key with ringoctl vm set --unset"
		}
		return errcode.Conflict, "fix that, or choose another node"
	}
	if wrong, _ := errors.AsType[bundle.Problems](err); len(wrong) > 0 {
		if wrong[0].Generated {
			return errcode.Invalid, "fix the keys that it names; docs/reference/bundle.md has all keys"
		}
		return errcode.Invalid, "fix the lines that it names; docs/reference/bundle.md has all keys"
	}
	if e, ok := errors.AsType[*errcode.Error](err); ok {
		return e.Code, e.Do
	}
	for _, k := range kinds {
		if errors.Is(err, k.err) {
			return k.code, k.do
		}
	}
	return errcode.Internal, "the node's log may say more"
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
	if others, ok := errors.AsType[errdefs.OtherVMs](err); ok {
		text, _, _ = strings.Cut(text, others.Error())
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
