package member

import "time"

const (
	// minRefusalDelay is how long a node waits before it refuses a VM again: a leader of an earlier
	// version assigns it back at once.
	minRefusalDelay = 2 * time.Second
	maxRefusalDelay = time.Minute
	// refusalReset is the time without a refusal after which the delay starts over.
	refusalReset = 5 * time.Minute
)

// refusal is the backoff for a VM that this node cannot run.
type refusal struct {
	of   *haVM // the VM that waits to be released, or nil
	at   time.Time
	wait time.Duration // before the next one
}

// refuse releases a VM that this node cannot add or start, after a delay. Until then the start is
// retried, and the VM stays if it succeeds.
func (h *host) refuse(key string, g *haVM, why error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.refused[key]
	switch {
	case r != nil && r.of == g:
		return
	case r == nil || time.Since(r.at) > refusalReset:
		r = &refusal{}
		h.refused[key] = r
	}
	wait := r.wait
	r.of, r.at, r.wait = g, time.Now().Add(wait), min(max(2*wait, minRefusalDelay), maxRefusalDelay)
	time.AfterFunc(wait, func() {
		h.mu.Lock()
		if r.of == g {
			r.of = nil
		}
		h.mu.Unlock()
		h.releaseIfStopped(key, g, why)
	})
}
