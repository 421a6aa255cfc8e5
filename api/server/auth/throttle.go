package auth

import (
	"net/netip"
	"sync"
	"time"
)

// An address may send freeTries wrong passwords at once, and then one in each tryTime.
const (
	freeTries    = 10
	tryTime      = 6 * time.Second
	maxAddresses = 4096
)

// throttle rate-limits wrong passwords by client address.
type throttle struct {
	mu sync.Mutex
	// until is, for each address, when all of its tries are free again.
	until map[netip.Addr]time.Time
}

// wait is how long an address has to wait before its next try.
func (t *throttle) wait(from netip.Addr, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.until[from].Sub(now.Add((freeTries - 1) * tryTime))
}

// failed counts a wrong password.
func (t *throttle) failed(from netip.Addr, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.until == nil {
		t.until = map[netip.Addr]time.Time{}
	}
	if _, have := t.until[from]; !have && len(t.until) >= maxAddresses {
		t.evict(now)
	}
	begin := t.until[from]
	if begin.Before(now) {
		begin = now
	}
	t.until[from] = begin.Add(tryTime)
}

// evict forgets the addresses that are no longer limited, or else the one whose limit ends first.
func (t *throttle) evict(now time.Time) {
	var first netip.Addr
	for a, until := range t.until {
		if !until.After(now) {
			delete(t.until, a)
		} else if !first.IsValid() || until.Before(t.until[first]) {
			first = a
		}
	}
	if len(t.until) >= maxAddresses {
		delete(t.until, first)
	}
}

func (t *throttle) forget(from netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.until, from)
}
