package block

import (
	"context"
	"errors"

	"ringo/api/errcode"
)

// Errors of a shared disk.
var (
	// ErrFenced says that this node has lost its reservation, to another node or to none, and that
	// its writes do not reach the disk. That lasts until a node that is still entitled to the disk
	// calls Fence again.
	ErrFenced = errcode.Conflict.New("the disk is reserved, and not for this node", "")
	// ErrMiscompare says that CompareAndWrite has found other data, and has not written.
	ErrMiscompare = errors.New("the disk does not hold there what was expected")
)

// Shared is a disk that other nodes reach too, and that can fence them, as a LUN does by SCSI
// persistent reservations. It knows a node by its key: a number other than 0, which should be new
// for each period in which a node owns the disk, so that an earlier owner has no rights.
//
// A node that takes a disk over calls Fence with the key of the last owner before it reads the
// first byte. When that has returned, no write of the last owner reaches the disk any more, not
// even one in flight. The last owner gets ErrFenced for all writes.
type Shared interface {
	Disk
	// Fence makes this node the only writer. out lists the keys that may be preempted. If any other
	// key is registered, nothing changes, and the error wraps ErrFenced. It may be called again
	// with the same key. It fails with ErrUnproven while a command of any node that was preempted,
	// by this call or an earlier one of any node, may still run. A Fence that fails after a
	// preemption keeps the reservation.
	Fence(ctx context.Context, key uint64, out ...uint64) error
	// Unfence releases the reservation. Close does not.
	Unfence(ctx context.Context) error
	// Fences returns the current reservation and registrations.
	Fences(ctx context.Context) (Fences, error)
	// OnFenced calls f when this node has lost the reservation, on any goroutine; nil ends that. f
	// is called once for each loss, also for one that came before OnFenced and still lasts, and may
	// call any method. If the disk has merely forgotten its owner, writes may wait for a time
	// instead of failing: Fence with the same key resumes them, and Unfence or Close fails them.
	OnFenced(f func(error))
	// CompareAndWrite writes one sector if it equals old, atomically for all nodes. It fails if the
	// sector differs, and with ErrUnsupported if the disk lacks the command. The quorum disk's
	// record is kept by it: no two nodes write the same bytes there, so each recognizes its own
	// write.
	CompareAndWrite(ctx context.Context, offset uint64, old, new []byte) error
}

// Fences is the reservation state of a disk.
type Fences struct {
	Owner uint64   // key of the reservation's holder; 0: any node may write
	Keys  []uint64 // the registered keys, each once; they may write while the disk has an owner
}
