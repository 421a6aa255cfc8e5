package vm

import "errors"

var (
	// ErrExists says that a VM has the name already.
	ErrExists = errors.New("it exists already")
	// ErrRunning says that the operation needs a stopped VM.
	ErrRunning = errors.New("it is on")
	// ErrHA says that the operation is not possible on an HA VM, which the cluster owns.
	ErrHA = errors.New("it belongs to the cluster")
	// ErrCopying says that a VM must not run while its disks are copied.
	ErrCopying = errors.New("it is being cloned")
	// ErrMovingDisk says that the move of a disk is in the way.
	ErrMovingDisk = errors.New("one of its disks is being moved")
	// ErrNoDisk says that a VM has no disk of a number.
	ErrNoDisk = errors.New("no such disk")
	// ErrCannotMove says that a disk cannot be moved as it is asked for.
	ErrCannotMove = errors.New("the disk cannot be moved")
	// ErrInDoubt says that a change of a definition has failed, but may be stored all the same.
	ErrInDoubt = errors.New("the change may have been stored")
)

// InDoubt makes an error ErrInDoubt too, and leaves its text.
func InDoubt(err error) error { return doubtError{err} }

type doubtError struct{ error }

func (e doubtError) Unwrap() []error { return []error{e.error, ErrInDoubt} }
