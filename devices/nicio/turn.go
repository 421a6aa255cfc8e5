package nicio

import (
	"errors"
	"fmt"
	"time"

	"ringo/devices"
	"ringo/memory"
)

// A turn ends after this much. The frame that passes a limit is finished, and the rest deferred.
const (
	turnWork   = 1024     // a descriptor, a KiB, and four segments of a frame cost 1 each
	turnFrames = 32 << 20 // that the VM gains, and that have to be zeroed
)

// Turn counts the work of one turn.
type Turn struct {
	Work   int
	space  *memory.Space
	frames uint64
}

// BeginTurn starts the count.
func BeginTurn(space *memory.Space) Turn { return Turn{space: space, frames: space.Used()} }

// Spent reports whether the turn has to end.
func (t *Turn) Spent() bool { return t.Work >= turnWork || int64(t.space.Used()-t.frames) > turnFrames }

// Outcome is what has become of a frame for the guest.
type Outcome int

// The outcomes.
const (
	Consumed   Outcome = iota // it is delivered, or lost
	NoBuffers                 // it waits for the driver
	PageAbsent                // it waits for a deferred turn
	TooCostly                 // so does one that takes more descriptors than its sender may read
)

// retryTime is when a reserved VM tries again after the host had no frame.
const retryTime = 5 * time.Millisecond

// Drain gives the driver the frames that wait, for one turn, and sets task if another is needed. deliverFirst tries the
// first frame.
//
// Only a deferred turn faults memory in. It pins those pages until their frame is delivered, so that none is evicted while
// the next is loaded.
func Drain(space *memory.Space, task devices.Timer, deferred bool, deliverFirst func() (o Outcome, absent memory.GPA, work int)) error {
	var loaded memory.Pins
	defer loaded.Release()
	for turn := BeginTurn(space); !turn.Spent(); {
		o, page, work := deliverFirst()
		turn.Work += work
		if o == NoBuffers {
			return nil
		}
		if o == Consumed {
			loaded.Release()
			continue
		}
		if !deferred {
			break
		}
		err := loaded.Add(space, page, 1, true)
		if errors.Is(err, memory.ErrNoFrames) {
			task.Reset(retryTime)
			return nil
		}
		if err != nil {
			return fmt.Errorf("receive at %#x: %w", page, err)
		}
	}
	task.Reset(0)
	return nil
}

// CopyOut writes to guest memory without faulting it in. If it is false, it returns the page that is absent.
func CopyOut(space *memory.Space, p []byte, at memory.GPA) (absent memory.GPA, ok bool) {
	const page = memory.GPA(memory.Page4K)
	for len(p) > 0 {
		size := min(len(p), int(page-at%page))
		if !space.TryWrite(p[:size], at) {
			return at, false
		}
		p, at = p[size:], at+memory.GPA(size)
	}
	return 0, true
}
