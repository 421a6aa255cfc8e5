package core

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// Message goes from one node to another. Messages may be lost, reordered and duplicated.
type Message struct {
	From, To string // names of members
	// Generation rises when a node wins the tie-break. Messages of earlier generations are ignored.
	Generation uint64

	// At most one of these is set.
	Raft     *raftpb.Message
	Renew    *Renew
	Grant    *Grant
	Join     *Join
	Welcome  *Welcome
	Ask      []byte // an encoded change for the leader to propose
	Probe    *Probe
	Standing *Standing
	// Moved has the addresses, by member, from which the sender has got connections although the state has others. It
	// is for the node too.
	Moved map[string]string
}

// Standing asks another member whether the sender is still a member, or answers that the receiver is not. Like a
// Probe, it is for the node, and earlier versions ignore it.
type Standing struct {
	Removed bool
}

// Probe asks another member whether it reaches a LUN, or answers that it does. It is for
// the node, not for the core; earlier versions ignore it.
type Probe struct {
	LUN     string // as SAN/NUMBER
	Reached bool
}

// Renew asks the leader for a lease.
type Renew struct {
	ID, Boot uint64
	Memory   uint64
	CPUs     int
	Sent     Time // by the clock of the node that asks
	Heard    Mark // from the last answer
	// Earlier versions ignore the next two. Succeeds is Options.Succeeds.
	Succeeds []uint64 `json:",omitempty"`
	// Away asks the leader not to count the node as lost for so long, since it is about to restart live.
	Away time.Duration `json:",omitempty"`
}

// Mark is a reading of a leader's clock.
type Mark struct {
	Term uint64
	At   Time
}

// Grant answers Renew.
type Grant struct {
	Boot  uint64
	Sent  Time
	Lease time.Duration // counted from Sent; 0: not granted
	Mark  Mark          // of this answer
	Index uint64        // the node must apply the log up to here before it uses the lease
	Gone  bool          // the ID belongs to no member any more
	Away  bool          `json:",omitempty"` // the leader has taken Renew.Away
}

// Join asks the leader for a Raft ID.
type Join struct {
	Boot   uint64
	Not    uint64 // an ID that the node has given up
	Heard  Mark   // from the last answer
	Memory uint64
	CPUs   int

	Succeeds []uint64 `json:",omitempty"` // as in Renew
}

// Welcome answers Join.
type Welcome struct {
	Boot, ID uint64
	Mark     Mark
	Refused  string // why there is no ID
}

func (c *Core) send(m *Message) {
	m.From, m.Generation = c.o.Name, c.generation
	switch m.To {
	case "":
	case c.o.Name:
		c.self = append(c.self, m)
	default:
		c.out.Messages = append(c.out.Messages, m)
	}
}

func (c *Core) handle(m *Message) {
	switch {
	case m.Join != nil:
		if c.leaderReady() {
			c.lead.handleJoin(c, m)
		}
		return
	case m.Welcome != nil:
		c.join.handleWelcome(c, m)
		return
	case c.id == 0:
		return
	case m.Generation < c.generation:
		// An empty message with the generation tells the sender that it is behind.
		if m.Raft != nil || m.Renew != nil {
			c.send(&Message{To: m.From})
		}
		return
	case m.Generation > c.generation:
		c.rejoin("the other node has gone on alone")
		return
	}
	switch {
	case m.Raft != nil:
		c.step(m)
	case m.Renew != nil:
		if c.leaderReady() {
			c.lead.handleRenew(c, m.From, m.Renew)
		}
	case m.Grant != nil:
		c.lease.handleGrant(c, m.Grant)
	case m.Ask != nil:
		if c.leaderReady() {
			c.lead.handleProposal(c, m.Ask)
		}
	}
}
