package clusterpool

import (
	"maps"
	"sync"
	"time"

	"ringo/storage/catalog"
)

const (
	// A step of repair that has failed is tried again after a pause that doubles.
	firstBackoff = 2 * time.Second
	lastBackoff  = 10 * time.Minute
	// A step keeps failing when it has done so this often, and for replaceAfter.
	persistentFailures = 3
)

// stepKey names a step of repair. Each backs off by itself, so that none starves the others.
type stepKey struct {
	volume catalog.ID
	leg    uint32 // that is resynced or freed; 0 for the steps of the whole volume
	free   bool
}

// attempts is the recent history of a step.
type attempts struct {
	last  time.Time
	pause time.Duration

	failures   int // in a row, and of one kind
	since      time.Time
	unreadable bool // the source has failed, not the leg
}

func (a attempts) due() bool { return time.Since(a.last) >= a.pause }

func (a attempts) keepsFailing() bool {
	return a.failures >= persistentFailures && time.Since(a.since) >= replaceAfter
}

// retries has the history of the repairs on a node, whoever holds the volumes.
type retries struct {
	mu    sync.Mutex
	steps map[stepKey]attempts
}

func (r *retries) of(k stepKey) attempts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.steps[k]
}

// note records an attempt, and returns the pause before the next one.
func (r *retries) note(k stepKey, began time.Time, err error) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.steps[k]
	if began.Sub(a.last) > a.pause+time.Minute {
		a.pause = 0
	}
	a.last, a.pause = time.Now(), min(max(2*a.pause, firstBackoff), lastBackoff)
	switch {
	case err == nil:
		a.failures = 0
	case a.failures == 0 || a.unreadable != isUnreadable(err):
		a.failures, a.since, a.unreadable = 1, a.last, isUnreadable(err)
	default:
		a.failures++
	}
	if r.steps == nil {
		r.steps = map[stepKey]attempts{}
	}
	r.steps[k] = a
	return a.pause
}

// expire forgets the steps that nobody tries any more.
func (r *retries) expire(s *catalog.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.steps, func(k stepKey, a attempts) bool {
		v := s.Volumes[k.volume]
		return v == nil || k.leg != 0 && v.Leg(k.leg) == nil || settled(s, v) && time.Since(a.last) > 2*lastBackoff
	})
}
