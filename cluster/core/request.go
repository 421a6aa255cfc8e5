package core

import (
	"errors"
	"maps"
	"slices"

	"ringo/cluster/core/state"
)

// request is a change that this node has proposed.
type request struct {
	change *state.Change
	sent   Time
}

// requests are the proposed changes that have no result yet, by request number.
type requests map[uint64]*request

// Done is the result of a proposed change.
type Done struct {
	Request uint64
	Err     error
}

// resendInterval is the time after which an unanswered request is sent again. A change names the
// version that it is based on, so a duplicate has no effect.
const resendInterval = 10 * tickInterval

// ErrReserved is the error for a change that only the cluster itself may propose.
var ErrReserved = errors.New("only the cluster itself does this")

// Propose submits a change and returns a request number, under which Done reports the result. The
// change is resent until then, or until Forget.
func (c *Core) Propose(now Time, change state.Change) (uint64, error) {
	if change.Assign != nil || change.Register != nil || change.Handover != nil {
		return 0, ErrReserved
	}
	c.now = now
	id := c.requests.submit(c, &change)
	c.advance()
	return id, nil
}

// Forget stops resending a change, which may still be committed, or gives a read up.
func (c *Core) Forget(id uint64) {
	delete(c.requests, id)
	c.lease.reads = slices.DeleteFunc(c.lease.reads, func(r read) bool { return r.id == id })
}

func (q requests) submit(c *Core, change *state.Change) uint64 {
	change.Request = c.o.Rand.Uint64() | 1
	q[change.Request] = &request{change, c.now}
	c.propose(change)
	return change.Request
}

// propose hands a change to the leader, if there is one.
func (c *Core) propose(change *state.Change) {
	if to := c.Leader(); to != "" {
		c.send(&Message{To: to, Ask: change.Encode()})
	}
}

func (q requests) retry(c *Core) {
	if len(q) == 0 || c.leader == 0 {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(q)) {
		if r := q[id]; c.now-r.sent >= resendInterval {
			r.sent = c.now
			c.propose(r.change)
		}
	}
}

// expire has the next tick resend all requests, because a new leader is ready for them.
func (q requests) expire(c *Core) {
	for _, r := range q {
		r.sent = c.now - resendInterval
	}
}

// handleProposal proposes a change that a member has sent, on the leader.
func (l *leaderState) handleProposal(c *Core, data []byte) {
	change, err := state.DecodeChange(data)
	if err != nil || change.Assign != nil || change.Register != nil {
		return
	}
	if h := change.Handover; h != nil && h.To != h.From && l.peers[h.To] != nil && l.peers[h.To].lost {
		return // the VM would fail over from that node at once, and lose its memory
	}
	if d := change.RemoveMember; d != nil && d.Name == c.o.Name && !l.hasSuccessor(c) {
		return // a member that has yet to join again could not reach a leader that has left
	}
	l.admit(c, change, data)
}

// hasSuccessor reports whether the leader is the last member, or another one is heard and has a
// log.
func (l *leaderState) hasSuccessor(c *Core) bool {
	progress := c.node.Status().Progress
	for name, m := range c.state.Members {
		if name != c.o.Name && progress[m.ID].Match > 0 && !l.peer(name).suspect {
			return true
		}
	}
	return len(c.state.Members) == 1
}

// complete reports the result of a change that this node proposed.
func (q requests) complete(c *Core, id uint64, err error) {
	if r := q[id]; r != nil {
		delete(q, id)
		c.out.Done = append(c.out.Done, Done{id, err})
	}
}
