package core

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// Message goes from one node to another. Messages may get lost, overtake each other and
// arrive twice.
type Message struct {
	From, To string // names of members
	// Generation rises when a node goes on alone: messages of earlier ones do not count.
	Generation uint64

	// At most one of these is there.
	Raft    *raftpb.Message
	Renew   *Renew
	Grant   *Grant
	Join    *Join
	Welcome *Welcome
	Ask     []byte // a change for the leader
	Probe   *Probe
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
}

// Mark is a moment of a leader's clock.
type Mark struct {
	Term uint64
	At   Time
}

// Grant answers Renew.
type Grant struct {
	Boot  uint64
	Sent  Time
	Lease time.Duration // from Sent; 0: no lease, but an answer
	Mark  Mark          // of this answer
	Index uint64        // up to where the node must know the log before it uses the lease
	Gone  bool          // the ID belongs to no member any more
}

// Join asks for an ID.
type Join struct {
	Boot   uint64
	Not    uint64 // an ID that the node has given up
	Heard  Mark   // from the last answer
	Memory uint64
	CPUs   int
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
		c.joins(m)
		return
	case m.Welcome != nil:
		c.welcome(m)
		return
	case c.id == 0:
		return
	case m.Generation < c.generation:
		// A bare message with the generation tells the other one that it is behind.
		if m.Raft != nil || m.Renew != nil {
			c.send(&Message{To: m.From})
		}
		return
	case m.Generation > c.generation:
		c.resign("the other node has gone on alone")
		return
	}
	switch {
	case m.Raft != nil:
		c.step(m)
	case m.Renew != nil:
		c.renewal(m.From, m.Renew)
	case m.Grant != nil:
		c.granted(m.Grant)
	case m.Ask != nil:
		c.asked(m.Ask)
	}
}
