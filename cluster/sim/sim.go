package sim

import (
	"container/heap"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// Options configure a run.
type Options struct {
	Nodes   int
	VMs     int
	Memory  int  // of each node, in VMs; 0: for all of them
	Swap    int  // of each node, in VMs
	Witness bool // the last node runs no VMs
	Pair    bool // two nodes with a quorum disk
	Late    bool // the last node becomes a member only during the faults
	Twin    bool // the last node has an empty disk and the keys of the one before it
	Suspend bool // users suspend HA during the faults, and end that
	// Sites has the site of each node, of which the first is preferred; nil: there are none.
	Sites     []string
	RoundTrip time.Duration // between sites
	Lease     time.Duration
	Margin    time.Duration
	Drift     float64 // clocks run faster or slower by up to this fraction
	Keep      uint64
	Trace     io.Writer          // nil: no trace
	Prepare   func(*state.State) // changes the initial state

	// Broken breaks the invariants on purpose.
	Broken Broken
}

// Broken selects faults that the design does not tolerate: a run must detect them.
type Broken struct {
	// Vote lets a node that has lost its log continue under its old ID.
	Vote bool
	// Log lets a node use its lease before it has applied the log up to the grant's index.
	Log bool
	// Late counts a lease from its arrival, not from the request.
	Late bool
	// Epoch makes stale handovers pass the epoch check.
	Epoch bool
	// Disk acknowledges a write before it is durable.
	Disk bool
}

// Sim is one run.
type Sim struct {
	Options
	rand   *rand.Rand
	now    time.Duration // the true time
	queue  events
	number uint64 // of events
	nodes  []*node
	net    network
	check  check
	record core.Record       // on the quorum disk
	disks  map[string]uint64 // the epoch to which each VM's disk is fenced
	waits  map[uint64]func(error)
	failed error

	noticed func(core.Notice)
	seen    map[string]int // counts of events
	refused map[string]int // counts of refusals, by VM
}

// event is something that happens at a time.
type event struct {
	at     time.Duration
	number uint64
	do     func()
}

type events []event

func (e events) Len() int { return len(e) }
func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].number < e[j].number
}
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)   { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	old := *e
	last := old[len(old)-1]
	old[len(old)-1] = event{}
	*e = old[:len(old)-1]
	return last
}

// New makes a cluster whose nodes are all up.
func New(seed uint64, o Options) *Sim {
	s := &Sim{Options: o, rand: rand.New(rand.NewPCG(seed, 1)), disks: map[string]uint64{}, waits: map[uint64]func(error){}, seen: map[string]int{}, refused: map[string]int{}}
	s.check = check{sim: s, sums: map[uint64]uint64{}, epochs: map[string]*lastRun{}, acked: map[string]uint64{}, owned: map[string]*ownerChanges{}}
	first := &state.State{Members: map[string]*state.Member{}, VMs: map[string]*state.VM{}, Policy: state.Policy{TieBreak: o.Pair}}
	for i := range o.Nodes {
		n := s.newNode(i)
		m := &state.Member{Name: n.name, Memory: n.memory, CPUs: 8, Witness: o.Witness && i == o.Nodes-1}
		if last := i == o.Nodes-1; last && (o.Late || o.Twin) {
			if o.Twin {
				n.name = s.nodes[i-1].name
			}
			s.nodes = append(s.nodes, n)
			break
		}
		if o.Sites != nil {
			m.Site, m.Features, first.Policy.PreferredSite = n.site(), state.Features(), o.Sites[0]
		}
		m.ID = uint64(i + 1)
		first.LastID = m.ID
		first.Members[n.name] = m
		s.nodes = append(s.nodes, n)
	}
	for i := range o.VMs {
		name := fmt.Sprintf("vm%d", i)
		first.VMs[name] = &state.VM{Name: name, Version: 1, On: true, Memory: 1 << 30, CPUs: 1, Priority: i % 3}
	}
	if o.Prepare != nil {
		o.Prepare(first)
	}
	for i, n := range s.nodes {
		if uint64(i) < first.LastID {
			n.stored = *core.CreateFrom(first)
			n.stored.ID = uint64(i + 1)
			n.first = n.stored
		}
		n.start()
	}
	return s
}

func (s *Sim) after(d time.Duration, do func()) {
	s.number++
	heap.Push(&s.queue, event{s.now + d, s.number, do})
}

// between returns a random time.
func (s *Sim) between(a, b time.Duration) time.Duration {
	return a + time.Duration(s.rand.Int64N(int64(b-a)))
}

func (s *Sim) chance(p float64) bool { return s.rand.Float64() < p }

func (s *Sim) tracef(format string, args ...any) {
	if s.Trace != nil {
		fmt.Fprintf(s.Trace, "%9.4f "+format+"\n", append([]any{s.now.Seconds()}, args...)...)
	}
}

func (s *Sim) fail(format string, args ...any) {
	if s.failed == nil {
		s.failed = fmt.Errorf("after %v: %w", s.now, fmt.Errorf(format, args...))
		s.tracef("FAILED: %v", s.failed)
	}
}

// run advances time by d, or until the condition holds.
func (s *Sim) run(d time.Duration, until func() bool) bool {
	end, next := s.now+d, s.now
	for s.failed == nil && len(s.queue) > 0 && s.queue[0].at <= end {
		e := heap.Pop(&s.queue).(event)
		s.now = e.at
		e.do()
		if until != nil && s.now >= next {
			if until() {
				return true
			}
			next = s.now + 20*time.Millisecond
		}
	}
	if s.failed == nil {
		s.now = end
	}
	return false
}

// leader is the node that leads, as seen by most; nil if there is none.
func (s *Sim) leader() *node {
	i := slices.IndexFunc(s.nodes, func(n *node) bool { return n.up && n.core.Leader() == n.name })
	if i < 0 {
		return nil
	}
	return s.nodes[i]
}
