package member

import "time"

const (
	// firstRefusal is how long a node waits before it says again that it cannot have a VM: a
	// leader of an earlier version gives it back at once.
	firstRefusal = 2 * time.Second
	lastRefusal  = time.Minute
	// calmRefusal is after how long a refusal is the first again.
	calmRefusal = 5 * time.Minute
)

// refusal is that of a VM that this node cannot have.
type refusal struct {
	of   *guest // that waits to be given up; nil: none does
	at   time.Time
	wait time.Duration // before the next one
}

// refuse gives a VM back to the cluster that this node cannot have or start. Until then it is
// tried here, and stays if that works.
func (h *host) refuse(name string, g *guest, why error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.refused[name]
	switch {
	case r != nil && r.of == g:
		return
	case r == nil || time.Since(r.at) > calmRefusal:
		r = &refusal{}
		h.refused[name] = r
	}
	wait := r.wait
	r.of, r.at, r.wait = g, time.Now().Add(wait), min(max(2*wait, firstRefusal), lastRefusal)
	time.AfterFunc(wait, func() {
		h.mu.Lock()
		if r.of == g {
			r.of = nil
		}
		h.mu.Unlock()
		h.giveUp(name, g, why)
	})
}
