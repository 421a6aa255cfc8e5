package block

import (
	"context"
	"errors"
	"sync"
	"time"
)

// ErrUnproven says that a preempted node's commands may still run in the target: their abort has not
// ended, has failed, or has an unknown outcome. The preempted node cannot send new writes, but the
// caller must not use what that node wrote to. Fence or Evict may be called again.
var ErrUnproven = errors.New("the target has not confirmed that the writes of a fenced node have ended")

// Waiver is a Shared or Registry whose administrator can overrule ErrUnproven.
type Waiver interface {
	// WaiveAborts accepts that the commands of all preempted nodes have ended, and reports whether
	// that was in doubt. It changes neither the reservation nor a node's key.
	WaiveAborts(ctx context.Context) (bool, error)
}

// AbortRecord is what a node knows of unproven aborts on one LUN. It outlasts the connections, so that
// opening the LUN again proves nothing. The zero value is ready for use.
type AbortRecord struct {
	mu     sync.Mutex
	doubt  bool
	waived time.Time // zero after the next Fence or Evict that is proven or unproven
	last   error     // the last ErrUnproven, if no success has followed
	noted  time.Time
}

// reportFor is how long an ErrUnproven is reported, and a waiver holds, without another attempt. Another node
// may have resolved it.
const reportFor = 10 * time.Minute

// SetDoubt records whether an abort that this node sent is unproven.
func (r *AbortRecord) SetDoubt(doubt bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.doubt = doubt
}

// Doubt returns the value of the last SetDoubt.
func (r *AbortRecord) Doubt() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.doubt
}

// Note records the result of a Fence or Evict, and returns it.
func (r *AbortRecord) Note(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil || errors.Is(err, ErrUnproven) {
		r.last, r.noted, r.waived = err, time.Now(), time.Time{}
	}
	return err
}

// Err returns the ErrUnproven that the users of the LUN wait for, or nil.
func (r *AbortRecord) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.doubt && time.Since(r.noted) > reportFor {
		return nil
	}
	return r.last
}

// Waived reports whether the next Fence or Evict relies on the administrator's word instead of a proof.
func (r *AbortRecord) Waived() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.waived) <= reportFor
}

// Waive clears the record, and reports whether anything was unproven.
func (r *AbortRecord) Waive() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.doubt || r.last != nil && time.Since(r.noted) <= reportFor
	r.doubt, r.last = false, nil
	if was {
		r.waived = time.Now()
	}
	return was
}
