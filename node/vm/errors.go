package vm

import (
	"errors"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

var (
	// ErrExists means that a VM with this name exists.
	ErrExists = errcode.Exists.New("it exists already", "choose another name")
	// ErrRunning means that the operation needs a stopped VM.
	ErrRunning = errcode.Conflict.New("it is on", "")
	// ErrHA means that the operation is not possible on an HA VM, which the cluster owns.
	ErrHA = errcode.Conflict.Suggest("it belongs to the cluster", remedy.Unprotect)
	// ErrTemplate means that the operation is not possible on a template.
	ErrTemplate = errcode.Conflict.New("it is a template", "create a VM from it, or convert it to a VM first")
	// ErrCopying means that a VM must not run while its disks are copied. A Holder says by what.
	ErrCopying = errcode.Conflict.New("another operation uses its disks", "")
	// ErrMovingDisk means that a disk move blocks the operation.
	ErrMovingDisk = errcode.Conflict.New("one of its disks is being moved", "")
	// ErrNoDisk means that a VM has no disk with the given number.
	ErrNoDisk = errcode.NotFound.New("no such disk", "")
	// ErrCannotMove means that a disk cannot be moved as requested.
	ErrCannotMove = errcode.Conflict.New("the disk cannot be moved", "")
	// ErrInDoubt means that a change of a definition has failed, but may have been stored.
	ErrInDoubt = errors.New("the change may have been stored")
)

// InDoubt wraps an error so that it also matches ErrInDoubt. Its text is unchanged.
func InDoubt(err error) error { return doubtError{err} }

type doubtError struct{ error }

func (e doubtError) Unwrap() []error { return []error{e.error, ErrInDoubt} }
