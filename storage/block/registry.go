package block

import (
	"context"
	"errors"
	"time"
)

// Errors of a Registry's requests.
var (
	// ErrUnanswered says that the connection was lost with the request in flight. A write may have
	// been carried out, and may still be, until its key is preempted.
	ErrUnanswered = errors.New("the connection was lost before the answer")
	// ErrNotSent says that no path could take the request. It has had no effect.
	ErrNotSent = errors.New("no registered path to the LUN")
)

// Registry is a LUN to which many nodes write at once, each under a registered key. Its reservation
// has the type "write exclusive, registrants only". Unlike a Shared disk it never holds a request,
// repeats none on another connection, and registers nothing by itself: its user decides all that.
//
// A request that it cannot complete fails at once with ErrNotSent, ErrUnanswered, or, after a
// reservation conflict, ErrFenced. After a LUN reset by any node it sends the aborted commands again
// on their own connections.
type Registry interface {
	Disk
	// Register gives a key to each path that is up, replacing its previous key, and reserves the
	// LUN if nobody has. From then on writes and flushes go by these connections only, and by none
	// that is made later; reads go by any. No request may be in flight. It fails if no path takes the
	// key; a LUN with a reservation of another type gives ErrFenced, one without reservations
	// ErrUnsupported.
	Register(ctx context.Context, key uint64) error
	// Fences returns the current reservation and registrations.
	Fences(ctx context.Context) (Fences, error)
	// Evict preempts keys. When it returns nil the LUN is reserved, none of the keys is registered,
	// and no command that was sent under one is carried out any more. A key that is already missing
	// proves nothing: its abort may be running or have failed. ErrUnproven says that this is not
	// ruled out yet, and ErrFenced that this node is not registered.
	Evict(ctx context.Context, keys ...uint64) error
	// Sweep preempts keys under which no command is in flight. It resets nothing.
	Sweep(ctx context.Context, keys ...uint64) error
	// ProbeDrain tests that a preemption waits for the victim's running writes, and fails with
	// ErrLateWrite if it does not. It may overwrite the sector at offset. If the protocol itself
	// promises that, there is nothing to test.
	ProbeDrain(ctx context.Context, offset uint64) error
	// RestartTime returns how long requests should wait for a server that restarts. It is 0 for a
	// target that is expected to have a second controller, and so no long outage.
	RestartTime() time.Duration
	// Disconnect drops the connections that have requests in flight, which fail with ErrUnanswered.
	Disconnect()
	// State returns the state of the paths.
	State() RegistryState
	// OnChange calls f after each change of State or Info, on any goroutine; f must not block.
	OnChange(f func())
}

// UncheckedWriter is a Registry that can show whether the target itself refuses a preempted key. A
// Registry needs it if it may learn of the preemption before a write meets the conflict: that write
// fails with ErrNotSent, which proves nothing.
type UncheckedWriter interface {
	// WriteUnchecked writes one sector by each connection that took the key of the last Register,
	// even if the key is known to be gone. It returns nil as soon as the target accepts a write, and
	// ErrFenced only if the target has answered each with a reservation conflict.
	WriteUnchecked(ctx context.Context, sector []byte, offset uint64) error
}

// ErrLateWrite is the failure of ProbeDrain.
var ErrLateWrite = errors.New("the server carries out writes of a node after it has confirmed that node's preemption, as NFS-Ganesha does; VM disks need a server that waits for them, such as the Linux kernel's")

// RegistryState counts the paths of a Registry.
type RegistryState struct {
	Up int // paths that are connected and take reads and writes
	// Registered counts the paths that have the key of the last Register. A path stops counting when it reconnects, or
	// finds that the key or the reservation is gone.
	Registered int
}
