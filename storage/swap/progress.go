package swap

import (
	"errors"
	"time"
)

const (
	// busyTime is how long writes may go without a success before nobody should wait for them.
	busyTime = 200 * time.Millisecond
	// stallTime is how long requests may go without a success before that is a problem.
	stallTime = 10 * time.Second
)

// progress tracks either the reads or the writes of a device, because a failing disk may still serve one kind. The
// device's lock guards it.
type progress struct {
	pending int       // requests that were begun and have not ended
	moved   time.Time // when one last succeeded, or the first became pending
	failure error     // the last, until a request succeeds
}

func (p *progress) began(e *extent) {
	e.users++
	if p.pending == 0 {
		p.moved = time.Now()
	}
	p.pending++
}

// noted records the result of one attempt. A success also clears a failure of the other kind, unless that
// has requests left to tell.
func (p *progress) noted(err error, other *progress) {
	p.failure = err
	if err != nil {
		return
	}
	p.moved = time.Now()
	if other.pending == 0 {
		other.failure = nil
	}
}

func (p *progress) moving() bool { return p.failure == nil && time.Since(p.moved) < busyTime }

func (p *progress) problem() error {
	if p.failure == nil && p.pending > 0 && time.Since(p.moved) >= stallTime {
		return errors.New("it does not answer")
	}
	return p.failure
}
