package output

import (
	"slices"
	"sync/atomic"
	"time"
)

// Hold is one secondary's claim on the output.
type Hold struct {
	gate   *Gate
	wanted chan struct{}
	since  atomic.Pointer[time.Time] // of the first Demand in this epoch, or nil

	// Guarded by the Gate's mu.
	begun        bool
	acknowledged Epoch
}

// NewHold adds a Hold. It holds nothing before its first Cut.
func (g *Gate) NewHold() *Hold {
	h := &Hold{gate: g, wanted: make(chan struct{}, 1)}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holds = append(g.holds, h)
	return h
}

// Wanted returns a channel that has a token while something waits for a checkpoint.
func (h *Hold) Wanted() <-chan struct{} { return h.wanted }

// Demand asks for a checkpoint.
func (h *Hold) Demand() {
	if h.since.Load() == nil {
		h.since.Store(new(time.Now()))
	}
	select {
	case h.wanted <- struct{}{}:
	default:
	}
}

// Cut ends the epoch at a checkpoint, while the VM is paused, and copies the data of the waiting disk writes. It also
// returns since when the checkpoint was wanted, or the zero time.
func (h *Hold) Cut() (e Epoch, wanted time.Time) {
	g := h.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	n := 0
	for ; n < len(g.writes) && g.used.writes < maxWrites; n++ {
		g.used.writes += g.writes[n].copyData()
	}
	if n > 0 { // they have missed the checkpoints of other secondaries
		g.demand()
	}
	select {
	case <-h.wanted:
	default:
	}
	if since := h.since.Swap(nil); since != nil {
		wanted = *since
	}
	e = g.endEpoch(n)
	if !h.begun && slices.Contains(g.holds, h) {
		h.begun, h.acknowledged = true, e
		g.holding.Store(true)
	}
	return e, wanted
}

// Acknowledge records that the secondary has the checkpoint that ended epoch e, and releases what no other Hold waits
// for.
func (h *Hold) Acknowledge(e Epoch) {
	g := h.gate
	g.mu.Lock()
	h.acknowledged = max(h.acknowledged, e)
	g.mu.Unlock()
	g.release()
}

// End removes the Hold of a secondary that can no longer take over. It may be called again.
func (h *Hold) End() {
	g := h.gate
	g.mu.Lock()
	g.holds = slices.DeleteFunc(g.holds, func(other *Hold) bool { return other == h })
	g.mu.Unlock()
	g.release()
}
