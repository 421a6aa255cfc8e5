package diskerror

import (
	"errors"
	"sync/atomic"
	"time"

	"ringo/storage/block"
)

const (
	// RetryEvery is how long a held request waits for its next try.
	RetryEvery = time.Second
	// MaxSilence is how long after its last failure a request still counts as held. A try in a full pool takes
	// seconds. Nobody is told when the guest drops a held request by resetting its controller.
	MaxSilence = 10 * time.Second
)

// Policy says which failed requests a device holds. The zero value holds none.
//
// The functions may be nil. They are called on any thread, and must not wait.
type Policy struct {
	// Hold holds a request that fails for want of medium, space or connection.
	Hold bool
	// HoldIfFull holds a request that fails for want of space.
	HoldIfFull bool

	// OnHold is called after each failed try of a held request.
	OnHold func(error)
	// OnRelease is called when a request that was held has succeeded.
	OnRelease func()
	// OnReport is called for each request whose failure the guest is told of.
	OnReport func(error)

	// Unflushed may be nil. It is true if a write has completed since the last flush began, or if that flush has failed.
	Unflushed *atomic.Bool
}

// Flushes is called before a device submits a flush.
func (p *Policy) Flushes() {
	if p.Unflushed != nil {
		p.Unflushed.Store(false)
	}
}

// Completed is called for each request that the disk has finished.
func (p *Policy) Completed(r *block.Request) {
	if r.Op == block.Read || p.Unflushed == nil || p.Unflushed.Load() {
		return
	}
	if stable := r.Err == nil && (r.Op == block.Flush || r.FUA); !stable {
		p.Unflushed.Store(true)
	}
}

// Verdict is what a device does with a failed request.
type Verdict int

// The verdicts.
const (
	Report Verdict = iota // the guest gets the error
	Hold                  // try again, and call Policy.Released after a success
	Repeat                // try again: the host has aborted the request, and nothing has failed
)

// Judge returns the verdict on a failed request, and calls OnHold or OnReport.
func (p *Policy) Judge(err error) Verdict {
	switch {
	case errors.Is(err, block.ErrAborted):
		return Repeat
	case errors.Is(err, block.ErrUnsupported): // guests probe what a disk can do
		return Report
	case p.holds(err):
		if p.OnHold != nil {
			p.OnHold(err)
		}
		return Hold
	}
	if p.OnReport != nil {
		p.OnReport(err)
	}
	return Report
}

func (p *Policy) holds(err error) bool {
	if errors.Is(err, block.ErrRange) || errors.Is(err, block.ErrReadOnly) { // a wrong request stays wrong
		return false
	}
	return p.Hold || p.HoldIfFull && errors.Is(err, block.ErrNoSpace)
}

// Released calls OnRelease.
func (p *Policy) Released() {
	if p.OnRelease != nil {
		p.OnRelease()
	}
}
