package errcode

import (
	"context"
	"errors"
	"iter"
)

const timeoutAdvice = "try again; in a cluster, check that it has quorum and that its nodes answer"

// Find returns the Error that gives err its code and its advice, or nil if
// there is none.
//
// The outermost code wins, because the caller knows best what a failure means
// for its request. Without such a code, an expired context counts as Timeout.
// Errors marked by Fallback come last. Among them the innermost wins, since it
// is nearest to the cause.
func Find(err error) *Error {
	var fallback *Error
	for e := range chain(err) {
		if e.fallback {
			fallback = e
		} else if e.Code != "" {
			return e
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return &Error{Code: Timeout, Do: timeoutAdvice, cause: err, fallback: true}
	}
	return fallback
}

// SubjectOf returns the outermost subject that About has given err, or "".
func SubjectOf(err error) string {
	for e := range chain(err) {
		if e.Subject != "" {
			return e.Subject
		}
	}
	return ""
}

// AttachedRemedy returns the outermost remedy that WithRemedy has attached to err.
func AttachedRemedy(err error) (r Remedy, ok bool) {
	for e := range chain(err) {
		if e.Code == "" && e.Remedy.Name != "" {
			return e.Remedy, true
		}
	}
	return Remedy{}, false
}

// chain yields each Error that err wraps, in the order in which errors.As looks at them.
func chain(err error) iter.Seq[*Error] {
	return func(yield func(*Error) bool) { walk(err, yield) }
}

func walk(err error, yield func(*Error) bool) (more bool) {
	if e, ok := err.(*Error); ok && !yield(e) {
		return false
	}
	switch wrapper := err.(type) {
	case interface{ Unwrap() error }:
		return walk(wrapper.Unwrap(), yield)
	case interface{ Unwrap() []error }:
		for _, wrapped := range wrapper.Unwrap() {
			if !walk(wrapped, yield) {
				return false
			}
		}
	}
	return true
}
