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
)
