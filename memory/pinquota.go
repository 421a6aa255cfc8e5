package memory

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Deferrer is a device's queue that can be served again later.
type Deferrer interface {
	// Later must not wait, and may be called with any lock held.
	Later()
}

// pinQuota bounds what the devices of a dynamic Space pin, so that requests which wait for frames
// cannot hold all that the VM is guaranteed.
type pinQuota struct {
	limit atomic.Uint64

	mu      sync.Mutex // guards what follows
	taken   uint64
	refused []Deferrer
}

// SetPinQuota replaces Backing.PinQuota for later requests.
func (s *Space) SetPinQuota(n uint64) { s.pinQuota.limit.Store(n) }

// Reserve takes the worst-case pin quota for a request of n bytes in a number of buffers, until Settle
// or Release. If it is false, q is told when another request has ended. One request alone always
// succeeds.
func (p *Pins) Reserve(s *Space, n uint64, buffers int, q Deferrer) bool {
	return s.pager.backing == nil || p.reserve(s, n, buffers, q)
}

func (p *Pins) reserve(s *Space, n uint64, buffers int, q Deferrer) bool {
	n += 2 * uint64(buffers) * uint64(Page4K) // whole pages are pinned, at both ends of a buffer
	quota := &s.pinQuota
	quota.mu.Lock()
	defer quota.mu.Unlock()
	if quota.taken != 0 && quota.taken+n > quota.limit.Load() {
		if !slices.Contains(quota.refused, q) {
			quota.refused = append(quota.refused, q)
		}
		return false
	}
	quota.taken += n
	p.space, p.reserved = s, p.reserved+n
	return true
}

// Settle replaces the reservation by the pages that are pinned. Call it before the request waits.
func (p *Pins) Settle(s *Space) {
	if s.pager.backing != nil {
		p.settle(s)
	}
}

func (p *Pins) settle(s *Space) {
	var n uint64
	for _, r := range p.ranges {
		n += (uint64(r.gpa)&pageMask + uint64(r.n) + pageMask) &^ pageMask
	}
	if n == 0 || n == p.reserved { // Release ends a reservation without pins, and wakes those who wait
		return
	}
	quota := &s.pinQuota
	quota.mu.Lock()
	defer quota.mu.Unlock()
	quota.taken, p.reserved = quota.taken-p.reserved+n, n
}

func (p *Pins) unreserve() {
	quota := &p.space.pinQuota
	quota.mu.Lock()
	defer quota.mu.Unlock()
	quota.taken, p.reserved = quota.taken-p.reserved, 0
	for _, q := range quota.refused {
		q.Later()
	}
	quota.refused = quota.refused[:0]
}

// partUnit is a multiple of every sector size.
const partUnit = 64 << 10

// PinPart returns the bytes of a large request that are pinned at a time: most, or what fits the quota.
func (s *Space) PinPart(most uint64) uint64 {
	if s.pager.backing == nil {
		return most
	}
	return min(most, max(s.pinQuota.limit.Load()&^(partUnit-1), partUnit))
}
