package errcode

import (
	"errors"
	"fmt"
)

// Error is an error with a code. If a chain has several, Find picks the one
// that counts.
//
// Its text has no advice. Where only text travels on, advice.Text keeps an attached remedy.
type Error struct {
	Code    Code   // empty if the error only adds a Subject or a Remedy to its cause
	Subject string // the object that the error concerns, unless the cause's text names it

	// An error has at most one of Do and Remedy.
	Do     string // advice in words that suit every front end
	Remedy Remedy // advice that each front end puts into its own words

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

// For returns a copy of the remedy that applies to the object subject.
func (r Remedy) For(subject string) Remedy {
	r.Subject = subject
	return r
}

// ForItem returns a copy of the remedy that applies to one item of the object
// subject.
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

// Errorf formats an error as fmt.Errorf does, and gives it the code c.
func (c Code) Errorf(format string, args ...any) error {
	return c.Wrap(fmt.Errorf(format, args...), "")
}

// Wrap gives an error a code and advice, which may be empty.
func (c Code) Wrap(err error, do string) error { return &Error{Code: c, Do: do, cause: err} }

// Suggest makes an error with a code and a named remedy.
func (c Code) Suggest(text string, r Remedy) error { return c.WrapSuggest(errors.New(text), r) }

// WrapSuggest gives an error a code and a named remedy.
func (c Code) WrapSuggest(err error, r Remedy) error { return &Error{Code: c, Remedy: r, cause: err} }

// WithRemedy attaches a remedy to one occurrence of an error, and keeps the error's text and code. The remedy
// replaces the general advice that comes with the code. Unlike that advice, it is also shown in logs and lists.
func WithRemedy(err error, r Remedy) error { return &Error{Remedy: r, cause: err} }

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

// About prefixes the text of err with the object that it concerns. It returns
// err unchanged if err is nil, or already has this subject.
func About(subject string, err error) error {
	if err == nil || subject == "" || SubjectOf(err) == subject {
		return err
	}
	return &Error{Subject: subject, cause: err}
}

// Restate returns an error with a new text that still matches kind in
// errors.Is, and has the same code.
func Restate(kind error, text string) error { return &restated{kind, text} }

type restated struct {
	kind error
	text string
}

func (r *restated) Error() string { return r.text }
func (r *restated) Unwrap() error { return r.kind }
