package memtarget

import "sync"

// attentions holds the pending unit attention of each nexus, which outlives a session. Like
// LIO it reports only one of several: a reset if there was one, else the oldest.
type attentions struct {
	mu      sync.Mutex
	pending map[string]uint16
}

func (a *attentions) raise(nexus string, code uint16) {
	const reset = 0x29
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.pending == nil {
		a.pending = map[string]uint16{}
	}
	if old := a.pending[nexus]; old == 0 || code>>8 == reset && old>>8 != reset {
		a.pending[nexus] = code
	}
}

// take returns and clears the unit attention of a nexus; 0 if there is none.
func (a *attentions) take(nexus string) uint16 {
	a.mu.Lock()
	defer a.mu.Unlock()
	code := a.pending[nexus]
	delete(a.pending, nexus)
	return code
}

func (a *attentions) clear() {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.pending)
}

// Attention raises a unit attention for every nexus that has logged in.
func (t *Target) Attention(code uint16) { t.attentionAt(code, func(int) bool { return true }) }

func (t *Target) attentionAt(code uint16, portal func(int) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for nexus, at := range t.nexuses {
		if portal(at) {
			t.Unit.reserved.attentions.raise(nexus, code)
		}
	}
}
