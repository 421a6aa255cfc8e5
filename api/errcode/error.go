package errcode

import (
	"errors"
	"fmt"
)

// Error is an error with a code. Of several in a chain, the outermost counts.
type Error struct {
	Code Code
	Do   string // the suggested remedy; may be empty
	err  error
}

// Error returns the text without the remedy.
func (e *Error) Error() string { return e.err.Error() }

// Unwrap returns the error that has got the code.
func (e *Error) Unwrap() error { return e.err }

// New makes an error with a code and a remedy, which may be empty.
func (c Code) New(text, do string) error { return c.Wrap(errors.New(text), do) }

// Errorf is fmt.Errorf with a code.
func (c Code) Errorf(format string, args ...any) error {
	return c.Wrap(fmt.Errorf(format, args...), "")
}

// Wrap gives an error a code and a remedy.
func (c Code) Wrap(err error, do string) error { return &Error{c, do, err} }
