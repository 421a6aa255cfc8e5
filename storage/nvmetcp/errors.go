package nvmetcp

import (
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/storage/block"
)

// Errors of Open and OpenRegistry that another attempt does not cure.
var (
	ErrRefused     = errcode.Conflict.New("the target refuses the connection", "")
	ErrNoNamespace = errcode.NotFound.New("the subsystem has no such namespace for this host", "")
	ErrUnusable    = errors.New("the target cannot be used")
)

// ErrDigests means that digests are required and the target does not offer them. It is returned together with
// ErrUnusable.
var ErrDigests = errors.New("it has no CRC-32C digests; turn them off to use it without")

// ErrNoPath says that all paths to the target were down for too long.
var ErrNoPath = errors.New("no path to the target")

var (
	errProtocol       = errors.New("the target breaks the protocol")
	errDigest         = errors.New("a digest is wrong")
	errOtherNamespace = errors.New("this path leads to another namespace than before; nothing is sent by it")
	errNoIdentifier   = errors.New("the namespace has no NGUID, UUID or EUI-64, so its paths cannot be matched; give only one portal")
)

// Transient reports whether another attempt to open may succeed.
func Transient(err error) bool {
	return !errors.Is(err, ErrRefused) && !errors.Is(err, ErrNoNamespace) && !errors.Is(err, ErrUnusable)
}

func violation(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errProtocol, fmt.Sprintf(format, args...))
}

// status is the status code type of a completion in the high byte, and its code in the low one.
type status uint16

const (
	statusInvalidOpcode  status = 0x001
	statusInvalidField   status = 0x002
	statusQueueDeleted   status = 0x008
	statusInvalidNS      status = 0x00b
	statusPreempted      status = 0x01b
	statusWriteProtected status = 0x020
	statusInterrupted    status = 0x021
	statusTransport      status = 0x022
	statusRange          status = 0x080
	statusCapacity       status = 0x081
	statusNotReady       status = 0x082
	statusConflict       status = 0x083
	statusConnectInvalid status = 0x182
	statusConnectHost    status = 0x184
	statusANALoss        status = 0x301
	statusANATransition  status = 0x303
)

func (s status) Error() string {
	return fmt.Sprintf("%v (NVMe status %03XH)", s.Unwrap(), uint16(s))
}

// Unwrap gives the error of package block that the status stands for.
func (s status) Unwrap() error {
	switch s {
	case statusInvalidOpcode, statusInvalidField:
		return block.ErrUnsupported
	case statusConflict, statusPreempted:
		return block.ErrFenced
	case statusWriteProtected:
		return block.ErrReadOnly
	case statusRange:
		return block.ErrRange
	case statusCapacity:
		return block.ErrNoSpace
	}
	switch {
	case s.inaccessible():
		return block.ErrNotSent
	case s.pathError():
		return block.ErrUnanswered
	}
	return block.ErrMedium
}

// inaccessible says that the controller did not reach the namespace, and another one may.
func (s status) inaccessible() bool {
	return s >= statusANALoss && s <= statusANATransition || s == statusInvalidNS
}

// pathError says that the command has failed by this controller, perhaps in part, and may succeed by
// another.
func (s status) pathError() bool { return s>>8 == 3 && !s.inaccessible() }

// busy says that the namespace cannot execute commands for a while.
func (s status) busy() bool {
	return s == statusInterrupted || s == statusTransport || s == statusNotReady
}

// retries returns how often a command is worth repeating after this status without Do Not Retry. A
// media error, and a status that names what is wrong with the command, are final: SPDK sets the bit for
// few of them.
func (s status) retries() int {
	const generic, vendor = 0, 7
	switch {
	case s.busy():
		return busyRetries
	case s != 0 && (s>>8 == generic || s>>8 == vendor) && s.Unwrap() == block.ErrMedium:
		return errorRetries
	}
	return 0
}

// retryable is a status after which a request may succeed later or by another path.
type retryable struct{ status }

func (r retryable) Unwrap() error { return r.status }
