package auth

import (
	"sync"
	"time"
)

// An address may send freeTries wrong passwords at once, and then one in each tryTime.
const (
	freeTries = 10
	tryTime   = 6 * time.Second
	// codeTime is what a wrong one-time code costs: three of a million are right at any time.
	codeTime     = 5 * tryTime
	maxAddresses = 4096
)

// throttle rate-limits wrong passwords by client address, or by user.
type throttle[K comparable] struct {
	mu sync.Mutex
	// until is, for each address, when all of its tries are free again.
	until map[K]time.Time
}

// wait is how long an address has to wait before its next try.
func (t *throttle[K]) wait(from K, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.until[from].Sub(now.Add((freeTries - 1) * tryTime))
}

// failed counts a wrong password.
func (t *throttle[K]) failed(from K, now time.Time) { t.failedFor(from, now, tryTime) }

// failedFor counts a failure that takes some time to be forgiven.
func (t *throttle[K]) failedFor(from K, now time.Time, cost time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.charge(from, now, cost)
}

// take counts a try before its outcome is known, unless the address has to wait.
func (t *throttle[K]) take(from K, now time.Time) (wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if wait = t.until[from].Sub(now.Add((freeTries - 1) * tryTime)); wait <= 0 {
		t.charge(from, now, tryTime)
	}
	return wait
}

// refund undoes take.
func (t *throttle[K]) refund(from K) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if until, ok := t.until[from]; ok {
		t.until[from] = until.Add(-tryTime)
	}
}

// charge adds cost to the time for which from is throttled. The caller holds
// mu.
func (t *throttle[K]) charge(from K, now time.Time, cost time.Duration) {
	if t.until == nil {
		t.until = map[K]time.Time{}
	}
	if _, have := t.until[from]; !have && len(t.until) >= maxAddresses {
		t.evict(now)
	}
	begin := t.until[from]
	if begin.Before(now) {
		begin = now
	}
	t.until[from] = begin.Add(cost)
}

// evict forgets the addresses that are no longer limited, or else the one whose limit ends first.
func (t *throttle[K]) evict(now time.Time) {
	var first, none K
	for a, until := range t.until {
		if !until.After(now) {
			delete(t.until, a)
		} else if first == none || until.Before(t.until[first]) {
			first = a
		}
	}
	if len(t.until) >= maxAddresses {
		delete(t.until, first)
	}
}
