package replicated

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// classicDeletionTime is how long classic tables remember a deletion. A node that was off for longer brings the value
// back.
const classicDeletionTime = 90 * 24 * time.Hour

// isForgotten reports whether an entry is a deletion that the tables need not keep. The caller holds t.mu.
func (t *Tables) isForgotten(e *Entry) bool {
	if e.Value != nil {
		return false
	}
	return e.Stamp <= t.horizon || t.classic && time.Since(time.UnixMilli(e.Stamp)) > classicDeletionTime
}

// forget drops the oldest deletions once they take a quarter of their room. It stops at the first one that a member
// may lack. So no member can bring a value back, however long it was off and whatever the clocks say.
//
// The deletions that stay protect against former members, and against a node that starts from an old disk.
func (t *Tables) forget() {
	members := t.cfg.Members()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lagging = nil
	b := t.budget(deletions)
	if t.classic || b.used <= b.limit/4 {
		return
	}
	shared := t.sequence
	for _, m := range members {
		shared = min(shared, t.agreed[m])
	}
	excess := b.used - b.limit/5 // some more, so that this is rare
	horizon := t.horizon
	for _, e := range slices.SortedFunc(maps.Values(t.deletions), func(a, b *Entry) int { return cmp.Compare(a.Stamp, b.Stamp) }) {
		if excess <= 0 && e.Stamp > horizon {
			break
		}
		if e.sequence > shared {
			horizon = e.Stamp - 1
			t.lagging = slices.DeleteFunc(slices.Clone(members), func(m string) bool { return t.agreed[m] >= e.sequence })
			break
		}
		horizon = e.Stamp
		excess -= e.size()
	}
	t.raiseHorizon(horizon)
	slices.Sort(t.lagging)
	t.peers.recheck(t.lagging...)
}

// raiseHorizon forgets the deletions up to a stamp. All nodes take the highest horizon, so that their digests agree.
// The caller holds t.mu.
func (t *Tables) raiseHorizon(horizon int64) {
	if horizon <= t.horizon {
		return
	}
	t.horizon, t.summarized = horizon, nil
	for _, e := range t.deletions {
		if e.Stamp <= horizon {
			t.remove(e)
		}
	}
}
