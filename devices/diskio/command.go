package diskio

import (
	"errors"

	"ringo/memory"
	"ringo/storage/block"
)

// Command is one command of the guest, from Fetch until Post.
type Command struct {
	// Request is what Prepare asks of the disk.
	block.Request
	Saved
	// Progress and Cursor are the Model's, for a command of several requests. They begin at 0, and
	// again after a restore.
	Progress, Cursor uint64
	// Prepare sets Step if another request has to follow this one. When this one has succeeded,
	// Progress grows by Step, and Cursor becomes NextCursor.
	Step, NextCursor uint64
	// Backend gets the Request. In a queue of several disks, Prepare chooses it.
	Backend *Backend
	// Prepare sets Work if it has cost more than the request's pieces tell. A plain command costs 4.
	Work int

	queue   *Queue
	pins    memory.Pins
	charged int  // bytes of heap for the pins
	flying  bool // the disk has it
	held    bool // its last try has failed, and the policy holds it
	stale   bool // it was cancelled while the disk had it
}

// Saved is the part of a Command that is saved with the device. After a restore it may hold
// anything.
type Saved struct {
	Raw           [64]byte // the Model's copy of the command
	Kind          uint8    // the Model's
	Status, Value uint32   // the Model's result
	Failure       Failure  // of the disk
}

// Failure is why the disk has failed a command.
type Failure uint8

// The failures.
const (
	NoFailure Failure = iota
	OutOfRange
	ReadOnly
	Unsupported
	IOError
	NoSpace
)

// FailureOf classifies the error of a request.
func FailureOf(err error) Failure {
	switch {
	case errors.Is(err, block.ErrRange):
		return OutOfRange
	case errors.Is(err, block.ErrReadOnly):
		return ReadOnly
	case errors.Is(err, block.ErrUnsupported):
		return Unsupported
	case errors.Is(err, block.ErrNoSpace):
		return NoSpace
	}
	return IOError
}

// Outcome is what Prepare has made of a command.
type Outcome int

// The outcomes.
const (
	Submit  Outcome = iota // the Request goes to the disk
	Done                   // the result is to be posted
	Wait                   // it is prepared again in a moment
	NoQuota                // Reserve was false; it is prepared again before all others
	Forget                 // nothing is posted
)

// Reserve takes pin quota for data of n bytes in so many buffers. It is called by Prepare.
func (c *Command) Reserve(n uint64, buffers int) bool {
	return c.pins.Reserve(c.queue.engine.host.Memory, n, buffers, c.queue)
}

// Pin adds guest memory to the request's data, for the direction that Op says. It may fault memory
// in, and is called by Prepare.
func (c *Command) Pin(a memory.GPA, n uint64) error {
	err := c.pins.Add(c.queue.engine.host.Memory, a, n, c.Op == block.Read)
	c.Pieces, c.Length = c.pins.Pieces(), c.Length+n
	return err
}

// Truncate shortens the pinned data to n bytes.
func (c *Command) Truncate(n uint64) {
	for c.Length > n {
		last := &c.Pieces[len(c.Pieces)-1]
		cut := min(c.Length-n, uint64(len(*last)))
		*last, c.Length = (*last)[:uint64(len(*last))-cut], c.Length-cut
		if len(*last) == 0 {
			c.Pieces = c.Pieces[:len(c.Pieces)-1]
		}
	}
}

// TakeData appends the pinned data to p and unpins it, for parameters that the disk does not get.
func (c *Command) TakeData(p []byte) []byte {
	for _, piece := range c.Pieces {
		p = append(p, piece...)
	}
	c.unpin()
	c.Length = 0
	return p
}

func (c *Command) unpin() {
	c.pins.Release()
	c.Pieces = nil
}
