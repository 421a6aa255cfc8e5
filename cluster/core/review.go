package core

import (
	"math"
	"slices"
)

// review records the inputs with which assignVMs has found nothing to do. It is not repeated until one of them changes,
// so an idle leader does no work for each VM.
type review struct {
	vmVersion uint64
	members   []liveness // in the order of their names
	// applied is 0, unless any entry may make a difference: a VM waits for room, or a lost node's tasks may hold volumes.
	applied uint64
	until   Time // the next end of a backoff
}

// liveness is the leader's opinion of a member.
type liveness struct{ schedulable, lost, failsOver bool }

func (l *leaderState) livenessOfAll(c *Core) []liveness {
	names := c.state.Names()
	all := make([]liveness, len(names))
	for i, name := range names {
		all[i] = liveness{l.schedulable(name), l.peer(name).lost, l.failsOver(c, name)}
	}
	return all
}

func newReview(c *Core, l *leaderState, vmsWait bool) review {
	r := review{vmVersion: c.vmVersion, members: l.livenessOfAll(c), until: math.MaxInt64}
	if vmsWait || slices.ContainsFunc(r.members, func(m liveness) bool { return m.lost }) {
		r.applied = c.applied
	}
	for _, refused := range l.refusals {
		if refused.next > c.now {
			r.until = min(r.until, refused.next)
		}
	}
	return r
}

// holds reports whether assignVMs would still find nothing to do.
func (r *review) holds(c *Core, l *leaderState) bool {
	return r.vmVersion == c.vmVersion && (r.applied == 0 || r.applied == c.applied) && c.now < r.until &&
		slices.Equal(r.members, l.livenessOfAll(c))
}
