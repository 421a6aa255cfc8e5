package errdefs

import "errors"

var (
	// ErrInternal says that an operation ended in a panic; the log has its stack.
	ErrInternal = errors.New("failed inside Ringo")
	// ErrClosing says that the node is about to power off.
	ErrClosing = errors.New("the node is powering off")
	// ErrNoSettings says that the node has no bundle, so that nothing can be defined.
	ErrNoSettings = errors.New("the node has no settings, because it was started without a bundle or with a broken one")
	// ErrNoVM says that no VM has the name. The message lists those that exist.
	ErrNoVM = errors.New("no such VM")
	// ErrNoDevice says that the node has no disk, LUN or NIC of that name.
	ErrNoDevice = errors.New("no such device")
	// ErrInUse says that a device or a volume has another user.
	ErrInUse = errors.New("in use")
)

// ErrCutOff says that a change of the networks would leave the node without a way in.
var ErrCutOff = errors.New("the node would be cut off")
