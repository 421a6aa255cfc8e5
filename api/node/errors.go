package node

import (
	"errors"

	"ringo/node/admission"
)

var (
	// ErrHost says that New was given a Host that lacks something.
	ErrHost = errors.New("incomplete host")
	// ErrNoVM says that no VM has the name; the message lists those there are.
	ErrNoVM = errors.New("no such VM")
	// ErrMemory says that the node has no memory left for a VM or for other new work.
	ErrMemory = admission.ErrNoMemory
	// ErrInternal says that an operation ended in a panic; the log has its stack.
	ErrInternal = errors.New("failed inside Ringo")
	// ErrClosing says that the node is about to turn off.
	ErrClosing = errors.New("the node is powering off")
	// ErrStillOn says that the machine did not turn off when told to.
	ErrStillOn = errors.New("the machine did not turn off; all VMs are off, so its power may be cut")
	// ErrNoDevice says that the machine has no disk or network card of that name.
	ErrNoDevice = errors.New("no such device")
	// ErrInUse says that a device belongs to somebody else.
	ErrInUse = errors.New("in use")
)
