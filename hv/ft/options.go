package ft

import (
	"cmp"
	"errors"
	"time"

	"ringo/hv/migrate"
	"ringo/memory/budget"
)

const (
	// DefaultTimeout is how long a peer may be silent. It can be short, because a false suspicion only costs a new
	// pre-copy.
	DefaultTimeout = 200 * time.Millisecond
	// slowTimeouts is how long a checkpoint may wait for its acknowledgement, as a multiple of the Timeout.
	slowTimeouts = 25
)

// The reasons for which Run ends, besides errors of the connection and of the VM.
var (
	ErrSilent     = errors.New("the other node is silent")
	ErrTooSlow    = errors.New("the secondary or its link cannot keep up with the checkpoints")
	ErrPoweredOff = errors.New("the guest has powered off")
	ErrSwitchover = errors.New("the last checkpoint of a switchover is acknowledged")
)

// Options configures a Sender or a Receiver.
type Options struct {
	// Timeout is how long the peer may be silent, the same on both sides; 0 is DefaultTimeout.
	Timeout time.Duration
	// Heap is charged for the cache and for checkpoints during Run. It may be nil.
	Heap *budget.Account
	// Reserved is how many of those bytes the caller has charged beforehand; see BufferMemory.
	Reserved uint64
	// Network has the state of the primary's NICs in the node's switches. It may be nil.
	Network migrate.NetworkSource
}

func (o *Options) timeout() time.Duration { return cmp.Or(o.Timeout, DefaultTimeout) }
