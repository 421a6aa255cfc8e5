package errcode

import (
	"errors"
	"fmt"
)

// Error is an error with a code. Find tells which one counts if a chain has several.
type Error struct {
	Code    Code   // empty if the error only adds a Subject to its cause
	Subject string // the object that the error concerns, if the text of its cause does not name it

	// An error has at most one of Do and Remedy.
	Do     string // advice whose words suit every front end
	Remedy Remedy // advice that each front end words for itself

	cause    error
	fallback bool // see Fallback
}

// Remedy names an action that helps, such as "list-users". ringoctl shows it as a command, and the page as
// a view or a button. Package remedy has the names.
type Remedy struct {
	Name    string `json:"name" doc:"the action that helps; later versions may add names"`
	Subject string `json:"subject,omitempty" doc:"the object to act on, such as a VM's name"`
	Item    string `json:"item,omitempty" doc:"the part of that object, such as a disk"`
}

// For returns the remedy for one object.
func (r Remedy) For(subject string) Remedy {
	r.Subject = subject
	return r
}

// ForItem returns the remedy for one part of an object.
func (r Remedy) ForItem(subject, item string) Remedy {
	r.Subject, r.Item = subject, item
	return r
}

// Error returns the subject and the cause, without the advice.
func (e *Error) Error() string {
	if e.Subject == "" {
		return e.cause.Error()
	}
	return e.Subject + ": " + e.cause.Error()
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.cause }

// New makes an error with a code and advice, which may be empty.
func (c Code) New(text, do string) error { return c.Wrap(errors.New(text), do) }

// Errorf is fmt.Errorf with a code.
func (c Code) Errorf(format string, args ...any) error {
	return c.Wrap(fmt.Errorf(format, args...), "")
}

// Wrap gives an error a code and advice, which may be empty.
func (c Code) Wrap(err error, do string) error { return &Error{Code: c, Do: do, cause: err} }

// Suggest makes an error with a code and a named remedy.
func (c Code) Suggest(text string, r Remedy) error { return c.WrapSuggest(errors.New(text), r) }

// WrapSuggest gives an error a code and a named remedy.
func (c Code) WrapSuggest(err error, r Remedy) error { return &Error{Code: c, Remedy: r, cause: err} }

// Fallback marks the code of an error from New or Suggest as one that counts only if no other error in the chain
// knows better. That suits two kinds of errors:
//
//   - one that names only the step that has failed, such as opening a disk, while its cause may be NoSpace;
//   - one about malformed data, which is Invalid if the user has sent it, but not if a server has.
func Fallback(err error) error {
	marked := *err.(*Error)
	marked.fallback = true
	return &marked
}

// IsFallback reports whether Fallback has marked the error.
func (e *Error) IsFallback() bool { return e.fallback }

// About puts the object that an error concerns in front of its text. It returns err as it is if that is nil,
// or about this object already.
func About(subject string, err error) error {
	if err == nil || subject == "" || SubjectOf(err) == subject {
		return err
	}
	return &Error{Subject: subject, cause: err}
}

// Restate returns an error that matches kind and has its code, but has another text.
func Restate(kind error, text string) error { return &restated{kind, text} }

type restated struct {
	kind error
	text string
}

func (r *restated) Error() string { return r.text }
func (r *restated) Unwrap() error { return r.kind }
