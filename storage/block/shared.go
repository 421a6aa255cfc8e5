package block

import (
	"context"
	"errors"
)

// What can go wrong with a disk that several nodes reach.
var (
	// ErrFenced says that the disk is another node's now, or nobody's. Nothing that is
	// written reaches it. It does not pass by itself: whoever still has a right to the disk
	// calls Fence again.
	ErrFenced = errors.New("the disk is reserved, and not for this node")
	// ErrDiffers says that CompareAndWrite has found something else, and has not written.
	ErrDiffers = errors.New("the disk does not hold there what was expected")
)

// Shared is a disk that other nodes reach too, and that keeps them from writing. It knows
// a node by its key: a number other than 0, which should be new for each term in which a
// node owns the disk, so that a node of an earlier term is nobody.
//
// Who takes a disk over calls Fence with the key of the last owner before he reads the
// first byte. When that has returned, no write of the last owner reaches the disk any
// more, not one that is on its way either. The last owner gets ErrFenced for all that he
// asks to write.
type Shared interface {
	Disk
	// Fence makes this node the only one that writes. out are the keys of those who may
	// be there still and lose the disk by this. If there is anybody else, all stays as it
	// is, and the error wraps ErrFenced. It may be called again with the same key.
	Fence(ctx context.Context, key uint64, out ...uint64) error
	// Unfence gives the disk free for the next one. Close does not.
	Unfence(ctx context.Context) error
	// Fences tells who has the disk now.
	Fences(ctx context.Context) (Fences, error)
	// OnFenced calls f when this node has lost the disk, on any goroutine; nil ends that.
	// f is called once for each loss, also for one that came before OnFenced and still
	// lasts, and may call any method. If the disk has merely forgotten its owner, writes may
	// wait for a time instead of failing: Fence with the same key lets them go on, and
	// Unfence or Close fails them.
	OnFenced(f func(error))
	// CompareAndWrite writes one sector if it holds what old has, in one step for all
	// nodes. It fails with ErrDiffers if it holds something else, and with ErrUnsupported
	// if the disk has no such thing. A record of who leads is kept by it: no two nodes
	// write the same bytes there, so that each knows its own.
	CompareAndWrite(ctx context.Context, offset uint64, old, new []byte) error
}

// Fences are the keys by which a disk knows nodes.
type Fences struct {
	Owner uint64   // of who has the disk; 0: anybody may write
	Keys  []uint64 // of all who may write while it has an owner, each once
}
