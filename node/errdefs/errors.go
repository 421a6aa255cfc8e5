package errdefs

import (
	"errors"

	"ringo/api/errcode"
)

var (
	// ErrInternal says that an operation ended in a panic; the log has its stack.
	ErrInternal = errors.New("failed inside Ringo")
	// ErrClosing says that the node is about to power off.
	ErrClosing = errcode.Unavailable.New("the node is powering off", "")
	// ErrNoSettings says that the node has no bundle, so that nothing can be defined.
	ErrNoSettings = errcode.Unavailable.New("the node has no settings, because it was started without a bundle or with a broken one", "start the node with a valid bundle")
	// ErrNoVM says that no VM has the name. See WithOtherVMs.
	ErrNoVM = errcode.NoVM.New("no such VM", "")
	// ErrNoDevice says that the node has no disk, LUN or NIC of that name.
	ErrNoDevice = errcode.NotFound.New("no such device", "")
	// ErrInUse says that a device or a volume has another user.
	ErrInUse = errcode.InUse.New("in use", "")
)

// ErrCutOff says that a change of the networks would leave the node without a way in.
var ErrCutOff = errcode.Conflict.New("the node would be cut off", "")

// WithOtherVMs attaches a function to an error that says which VMs there are, or returns "". That is not part of the
// error's text, because its reader may not be allowed to see them.
func WithOtherVMs(err error, list func() string) error { return &withOtherVMs{err, list} }

type withOtherVMs struct {
	error
	list func() string
}

func (w *withOtherVMs) Unwrap() error { return w.error }

// OtherVMs returns what WithOtherVMs has attached to err, as a suffix for its text. Only a reader who may see all VMs
// must get it.
func OtherVMs(err error) string {
	if w, ok := errors.AsType[*withOtherVMs](err); ok {
		if list := w.list(); list != "" {
			return "; " + list
		}
	}
	return ""
}

// FieldError is an error in one field of a request. The API's answer names the field, so that a form can mark it.
type FieldError struct {
	Field string
	Err   error
}

func (e *FieldError) Error() string { return e.Field + ": " + e.Err.Error() }
func (e *FieldError) Unwrap() error { return e.Err }
