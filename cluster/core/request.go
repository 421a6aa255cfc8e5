package core

import (
	"errors"
	"maps"
	"slices"

	"ringo/cluster/core/state"
)

// request is a change that this node has asked for.
type request struct {
	change *state.Change
	sent   Time
}

// Done says what became of a change.
type Done struct {
	Request uint64
	Err     error
}

// again is after how long a request that was not heard of is sent again. Changes say
// what they are based on, so one that arrives twice does nothing the second time.
const again = 10 * beat

// ErrReserved says that only the cluster itself makes such a change.
var ErrReserved = errors.New("only the cluster itself does this")

// Ask has a change made. Done tells what became of it, with the number that is given
// here. Until then it is asked for again and again, or until Forget.
func (c *Core) Ask(now Time, change state.Change) (uint64, error) {
	if change.Assign != nil || change.Enter != nil || change.Hand != nil {
		return 0, ErrReserved
	}
	c.now = now
	id := c.ask(&change)
	c.turn()
	return id, nil
}

// Forget says that nobody waits for a change any more. It may still come.
func (c *Core) Forget(id uint64) { delete(c.requests, id) }

func (c *Core) ask(change *state.Change) uint64 {
	change.Request = c.o.Rand.Uint64() | 1
	c.requests[change.Request] = &request{change, c.now}
	c.propose(change)
	return change.Request
}

// propose hands a change to the leader, if there is one.
func (c *Core) propose(change *state.Change) {
	if to := c.Leader(); to != "" {
		c.send(&Message{To: to, Ask: change.Encode()})
	}
}

func (c *Core) retry() {
	if len(c.requests) == 0 || c.leader == 0 {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(c.requests)) {
		if r := c.requests[id]; c.now-r.sent >= again {
			r.sent = c.now
			c.propose(r.change)
		}
	}
}

// asked is for the leader: a node asks for a change.
func (c *Core) asked(data []byte) {
	if !c.settled() {
		return
	}
	change, err := state.DecodeChange(data)
	if err != nil || change.Assign != nil || change.Enter != nil {
		return
	}
	if h := change.Hand; h != nil && h.To != h.From && c.lead.peers[h.To] != nil && c.lead.peers[h.To].lost {
		return // it would be taken from that node again at once, without its memory
	}
	if d := change.Dismiss; d != nil && d.Name == c.o.Name && !c.hasSuccessor() {
		return // a member that has yet to join again could not reach a leader that has left
	}
	_ = c.node.Propose(data) // if it is dropped, it is asked for again
}

// hasSuccessor reports whether the leader is the last member, or another one is heard and has a log.
func (c *Core) hasSuccessor() bool {
	progress := c.node.Status().Progress
	for name, m := range c.state.Members {
		if name != c.o.Name && progress[m.ID].Match > 0 && !c.lead.peer(name).suspect {
			return true
		}
	}
	return len(c.state.Members) == 1
}

// answered tells who has asked.
func (c *Core) answered(id uint64, err error) {
	if r := c.requests[id]; r != nil {
		delete(c.requests, id)
		c.out.Done = append(c.out.Done, Done{id, err})
	}
}
