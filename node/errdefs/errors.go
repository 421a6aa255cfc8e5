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
	// ErrNoVM says that no VM has the name. The message lists those that exist.
	ErrNoVM = errcode.NoVM.New("no such VM", "")
	// ErrNoDevice says that the node has no disk, LUN or NIC of that name.
	ErrNoDevice = errcode.NotFound.New("no such device", "")
	// ErrInUse says that a device or a volume has another user.
	ErrInUse = errcode.InUse.New("in use", "")
)

// ErrCutOff says that a change of the networks would leave the node without a way in.
var ErrCutOff = errcode.Conflict.New("the node would be cut off", "")

// OtherVMs is the part of an error that names other VMs, which its reader may not be allowed to see.
type OtherVMs string

func (o OtherVMs) Error() string { return "; there are: " + string(o) }
