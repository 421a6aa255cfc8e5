package core

import (
	"math/rand/v2"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core/state"
)

// Time is a reading of this node's monotonic clock, whose origin is arbitrary.
type Time = time.Duration

// Options describe the node of a Core.
type Options struct {
	Name string
	Boot uint64 // random, new at each start
	// Succeeds is state.Register.Succeeds after a live restart, and nil after any other.
	Succeeds []uint64
	Memory   uint64 // for guests, in bytes
	CPUs     int
	Peers    []string // the members to ask for an ID while this node has no log
	Rand     *rand.Rand

	Lease  time.Duration // the same on all nodes
	Margin time.Duration // the most that clocks may drift apart during a lease
	// Keep is how many log entries compaction leaves for followers that lag.
	Keep uint64
	// LogSize is how many bytes of a snapshot and entries the node's journal holds.
	LogSize int
}

// Defaults fills in the options that are zero.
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
	if o.LogSize == 0 {
		o.LogSize = DefaultLogSize
	}
	return o
}

const (
	// DefaultLease is how long a node may run its VMs without the leader.
	DefaultLease = 3 * time.Second

	tickInterval  = 100 * time.Millisecond // of Raft
	electionTicks = 6                      // ticks without a leader before an election
)

// Core is the cluster state machine of one node. Only one goroutine may use it at a time.
type Core struct {
	o   Options
	now Time
	out Output

	self    []*Message // messages to this node itself
	names   map[uint64]string
	changed bool // the leader has to reconcile
	// vmVersion rises with each change for which AffectsVMs is true, and with each snapshot that replaces the state.
	vmVersion uint64
	smallest  smallestJournal

	raftState
	lease      leaseState
	absence    absenceState
	absences   grantedAbsences
	suspension suspensionState
	vms        localVMs
	requests   requests
	join       joinState
	lead       *leaderState // nil unless this node leads
	quorumDisk quorumDiskState
	failovers  []Failover // the latest ones, the oldest first
}

// Output is the work for the caller of a Core, in this order: persist Writes and report them by
// Written; carry out Commands; send Messages, which may be lost.
type Output struct {
	Writes   []*Write
	Commands []Command
	Messages []*Message
	Done     []Done
	Notices  []Notice
	Record   *Swap

	Compaction *Compaction
}

// New returns the core of a node that has started. stored is the content of its disk, nil if the
// node is new or has lost its log.
func New(now Time, o Options, stored *Stored) *Core {
	c := &Core{
		o: o.Defaults(), now: now, names: map[uint64]string{}, requests: requests{}, absences: grantedAbsences{},
		vms: localVMs{byKey: map[string]*localVM{}, owned: map[string]bool{}, due: map[string]bool{}, endedEpoch: map[string]uint64{}},
	}
	if stored != nil && stored.ID != 0 {
		c.open(stored)
		c.advance() // so that State has all committed entries at once
	}
	return c
}

// Take returns the output since the last call.
func (c *Core) Take() Output {
	o := c.out
	c.out = Output{}
	return o
}

// Tick is called some ten times a second.
func (c *Core) Tick(now Time) {
	c.now = now
	c.tickRaft()
	c.lease.renew(c)
	c.suspension.tick(c)
	c.requests.retry(c)
	c.join.request(c)
	c.quorumDisk.breakTie(c)
	c.changed = true
	c.advance()
}

// Receive handles a message from another node. The caller has authenticated m.From.
func (c *Core) Receive(now Time, m *Message) {
	c.now = now
	c.handle(m)
	c.advance()
}

// Written reports that all writes up to w are durable.
func (c *Core) Written(now Time, w *Write) {
	c.now = now
	c.written(w)
	c.advance()
}

// advance processes the consequences of an input until none is left.
func (c *Core) advance() {
	for {
		c.processReady()
		if len(c.self) > 0 {
			m := c.self[0]
			c.self = c.self[1:]
			c.handle(m)
			continue
		}
		if c.lead == nil || !c.changed || !c.leaderReady() {
			return
		}
		c.changed = false
		c.lead.reconcile(c)
	}
}

// State returns this node's copy of the cluster state; nil before it has one. It is read-only, and
// valid until the next call.
func (c *Core) State() *state.State { return c.state }

// Applied returns the index of the last applied log entry.
func (c *Core) Applied() uint64 { return c.applied }

// VMVersion returns a number that rises whenever the VMs or the inventories of State may have changed, apart from
// secondaries. It is never 0 while there is a state.
func (c *Core) VMVersion() uint64 { return c.vmVersion }

// Leader is the name of the leader, or "".
func (c *Core) Leader() string { return c.nameOf(c.leader) }

// Registered returns this node's member, if the cluster knows its current start; otherwise nil.
func (c *Core) Registered() *state.Member {
	if c.state == nil || c.state.Members[c.o.Name] == nil || c.state.Members[c.o.Name].Boot != c.o.Boot {
		return nil
	}
	return c.state.Members[c.o.Name]
}

// ID returns this node's Raft ID, 0 while it has none.
func (c *Core) ID() uint64 { return c.id }

// Voters returns the Raft IDs of the voters, as far as this node knows. joint is true while they
// are changing.
func (c *Core) Voters() (ids []uint64, joint bool) {
	return c.conf.GetVoters(), len(c.conf.GetVotersOutgoing()) > 0
}

// Create returns the initial disk content for the first node of a new cluster.
func Create(first state.Member) *Stored {
	return CreateFrom(state.New(first))
}

// CreateFrom returns the log of a new cluster that begins with a given state. Of the members that have an ID,
// voterCount become voters and the rest learners.
func CreateFrom(s *state.State) *Stored {
	conf := &raftpb.ConfState{}
	for id := uint64(1); id <= s.LastID; id++ {
		if len(conf.Voters) < voterCount(int(s.LastID), s.Policy.TieBreak) {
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

var _ raft.Storage = (*raftStorage)(nil)
