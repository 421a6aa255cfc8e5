package core

import (
	"math/rand/v2"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core/state"
)

// Time is that of this node's own clock, which starts anywhere and never goes back.
type Time = time.Duration

// Options are what a core must know of its node.
type Options struct {
	Name   string
	Boot   uint64 // a random number, another one after each start
	Memory uint64 // for guests, in bytes
	CPUs   int
	Peers  []string // whom to ask for the cluster, as long as this node has no log
	Rand   *rand.Rand

	Lease  time.Duration // the same on all nodes
	Margin time.Duration // what clocks may differ in the time of a lease
	// Keep is how many entries of the log stay for nodes that are behind.
	Keep uint64
}

// Defaults fills in what was left out.
func (o Options) Defaults() Options {
	if o.Lease == 0 {
		o.Lease = DefaultLease
	}
	if o.Margin == 0 {
		o.Margin = o.Lease / 30
	}
	if o.Keep == 0 {
		o.Keep = 1000
	}
	return o
}

const (
	// DefaultLease is how long a node may go on without the leader.
	DefaultLease = 3 * time.Second

	beat     = 100 * time.Millisecond // of the consensus
	patience = 6                      // beats without a leader until others are asked for their votes
)

// Core is the agent of one node. Only one goroutine may use it at a time.
type Core struct {
	o   Options
	now Time
	out Output

	self    []*Message // to this node itself
	names   map[uint64]string
	changed bool // something that may give the leader work

	voting
	tenant
	guests   map[string]*guest
	due      map[string]bool   // VMs for which something is left to do
	spent    map[string]uint64 // the epoch in which each VM was last halted here
	requests map[uint64]*request
	arrival  arrival
	lead     *lead // nil unless this node leads
	tie      tie
}

// Output is what the user of a core must do, in this order: write, and tell by Written;
// the commands; the messages, which may get lost.
type Output struct {
	Writes   []*Write
	Commands []Command
	Messages []*Message
	Done     []Done
	Notices  []Notice
	Record   *Swap
}

// New makes the core of a node that has started. Stored is what its disk had, nil if it
// has forgotten everything or is new.
func New(now Time, o Options, stored *Stored) *Core {
	c := &Core{
		o: o.Defaults(), now: now,
		names: map[uint64]string{}, guests: map[string]*guest{}, due: map[string]bool{}, spent: map[string]uint64{}, requests: map[uint64]*request{},
	}
	if stored != nil && stored.ID != 0 {
		c.open(stored)
		c.turn() // State has all that was committed from the start
	}
	return c
}

// Take gives what there is to do since the last call.
func (c *Core) Take() Output {
	o := c.out
	c.out = Output{}
	return o
}

// Tick is called some ten times a second.
func (c *Core) Tick(now Time) {
	c.now = now
	c.beat()
	c.renew()
	c.retry()
	c.arrive()
	c.breakTie()
	c.changed = true
	c.turn()
}

// Receive takes a message from another node. Whoever calls it has made sure that it
// comes from the member that it names.
func (c *Core) Receive(now Time, m *Message) {
	c.now = now
	c.handle(m)
	c.turn()
}

// Written says that all writes up to this one are safe on the disk.
func (c *Core) Written(now Time, w *Write) {
	c.now = now
	c.written(w)
	c.turn()
}

// turn does what follows from an input until nothing does.
func (c *Core) turn() {
	for {
		c.pump()
		if len(c.self) > 0 {
			m := c.self[0]
			c.self = c.self[1:]
			c.handle(m)
			continue
		}
		if c.lead == nil || !c.changed || !c.settled() {
			return
		}
		c.changed = false
		c.lead.work(c)
	}
}

// State is what this node knows of the cluster; nil before it knows anything. It must
// not be changed, and is valid until the next call.
func (c *Core) State() *state.State { return c.state }

// Applied is how much of the log the state has.
func (c *Core) Applied() uint64 { return c.applied }

// Leader is the name of the leader, or "".
func (c *Core) Leader() string { return c.nameOf(c.leader) }

// ID is this node's name in the consensus, 0 while it has none.
func (c *Core) ID() uint64 { return c.id }

// Voters are the IDs of those that vote, as far as this node knows. They are about to
// change if joint is true.
func (c *Core) Voters() (ids []uint64, joint bool) {
	return c.conf.GetVoters(), len(c.conf.GetVotersOutgoing()) > 0
}

// Create gives what the disk of the first node of a new cluster must have.
func Create(first state.Member) *Stored {
	return CreateFrom(state.New(first))
}

// CreateFrom is Create with a state. Of the members that have an ID as many vote as
// should, and the others learn.
func CreateFrom(s *state.State) *Stored {
	conf := &raftpb.ConfState{}
	for id := uint64(1); id <= s.LastID; id++ {
		if len(conf.Voters) < voters(int(s.LastID), s.Policy.TieBreak) {
			conf.Voters = append(conf.Voters, id)
		} else {
			conf.Learners = append(conf.Learners, id)
		}
	}
	return &Stored{
		ID: 1, Hard: &raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(1))},
		Snapshot: &raftpb.Snapshot{Data: s.Encode(), Metadata: &raftpb.SnapshotMetadata{ConfState: conf, Index: new(uint64(1)), Term: new(uint64(1))}},
	}
}

var _ raft.Storage = (*log)(nil)
