package nicio

import "ringo/network/ether"

const (
	// MaxQueues is the most queue pairs that a card is used with.
	MaxQueues = 4
	// MaxMTU is the largest MTU that a network can have.
	MaxMTU = 9000
)

// Hardware is a card without its queues.
type Hardware interface {
	// AttendLink calls f after each interrupt for the link until Silence. It returns at once
	// if the link has no interrupt of its own.
	AttendLink(f func())
	// Up reports whether there is a link. A card that was pulled out has none.
	Up() bool
	// Failed reports whether the card wants to be reset.
	Failed() bool
	// Restart resets a card that does not go on. What is in its buffers is lost. No queue
	// is in use meanwhile.
	Restart() error
	// Silence ends all that the card does, and all attending. Free gives its memory back,
	// which nobody uses any more.
	Silence()
	Free()
}

// Queue is a pair of rings.
type Queue struct {
	Receiver
	Sender
}

// Receiver is a receive ring. One goroutine at a time calls Receive and Recycle.
type Receiver interface {
	// Attend calls f after each interrupt until Silence, and again while f says that
	// there is more, with the ring quiet until there is not. Link says that the link may
	// have changed.
	Attend(f func(link bool) (more bool))
	// Receive adds frames that have come, while the batch is not full.
	Receive(b *Batch)
	// Recycle gives the buffers of all frames received back to the card. Unless it says
	// that there may be more, an interrupt tells of the next frame.
	Recycle() (more bool)
}

// Sender is a transmit ring. One goroutine at a time uses it.
type Sender interface {
	// Put copies frames that the card's features allow into the ring, until one finds no
	// room. The card sees them after Tell.
	Put(frames []ether.Frame) (taken int)
	Tell()
	// Progress is how much has left, ever, and whether there is more.
	Progress() (gone uint64, waiting bool)
}
