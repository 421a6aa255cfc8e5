package hv

import (
	"errors"

	"ringo/api/errcode"
	"ringo/hv/state"
)

var (
	// ErrState means that the VM's state does not allow the operation; the message names both.
	ErrState = errcode.Fallback(errcode.Conflict.New("wrong state for this operation", "look at the VM's state"))
	// ErrConfig means that a VM's definition is invalid or unsupported.
	ErrConfig = state.ErrConfig
	// ErrDisk means that a VM without a kernel cannot boot from its disk either.
	ErrDisk = errcode.Fallback(errcode.Conflict.New("cannot boot from the disk", ""))
	// ErrPoisoned means that an internal failure has left the VM in an unknown state, so that it cannot
	// be used again.
	ErrPoisoned = errors.New("the VM is poisoned by an earlier failure")
	// ErrTimeout means that a vCPU or a device did not quiesce in time.
	ErrTimeout = errcode.Timeout.New("the VM did not come to rest in time", "the log may say what has not stopped")
)
