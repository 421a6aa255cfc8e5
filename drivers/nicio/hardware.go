package nicio

import "ringo/network/ether"

// Hardware is a card with its rings. The methods of the way in are called by one
// goroutine at a time, and so are those of the way out.
type Hardware interface {
	// Attend calls f after each interrupt until Silence, and again while f says that
	// there is more, with the card quiet until there is not. Link says that the link may
	// have changed.
	Attend(f func(link bool) (more bool))
	// Receive gives the next frame that has come, until Recycle. One that cannot be
	// used is empty. Without ok there is none.
	Receive() (frame []byte, o ether.Offload, ok bool)
	// Recycle gives the buffers of all frames received back to the card.
	Recycle()

	// Spare tells whether more than an eighth of the ring is free for frames to send.
	Spare() bool
	// Buffer gives room for a frame to send; nil: there is none now.
	Buffer(o ether.Offload) []byte
	// Put sends so many bytes of the last Buffer; the card sees it after Tell.
	Put(length int)
	Tell()
	// Progress is how much has left, ever, and whether there is more.
	Progress() (gone uint64, waiting bool)

	// Up tells whether there is a link. A card that was pulled out has none.
	Up() bool
	// Failed tells whether the card wants to be reset.
	Failed() bool
	// Restart resets a card that does not go on. What is in its buffers is lost.
	Restart() error
	// Silence ends all that the card does, and Wait. Free gives its memory back, which
	// nobody uses any more.
	Silence()
	Free()
}
