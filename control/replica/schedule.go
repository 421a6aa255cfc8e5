package replica

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/locked"
	"ringo/internal/panics"
	"ringo/internal/wait"
)

const (
	tick = 5 * time.Second
	// retryTime is from the beginning of a sync that has failed to the next one.
	retryTime = time.Minute
	// maxScheduled is how many scheduled syncs run at once on a node.
	maxScheduled = 4
	// maxFirst of them may be first syncs, which can take days. The other replicas must not age meanwhile.
	maxFirst = 3
)

// slot serializes this node's operations on a replica.
type slot struct {
	busy      chan struct{} // holds a token during one
	users     int
	urgent    int                // the users that interrupt syncs
	interrupt context.CancelFunc // ends the sync that is running; else nil

	// failure is the error of a sync that could not lock the replica. It is not published to other nodes, because
	// this node may be cut off and its status out of date.
	failure string
	failed  time.Time
}

// turn says how an operation gets its slot.
type turn int

const (
	waiting      turn = iota // a sync, which others may interrupt
	interrupting             // ends a sync, which goes on later from where it was
)

// begin waits for the slot of a replica.
func (m *Manager) begin(ctx context.Context, name string, how turn) (end func(), err error) {
	s := m.enter(name, how)
	leave := func(had bool) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if how == interrupting {
			s.urgent--
		}
		if had {
			s.interrupt = nil
			<-s.busy
		}
		s.users--
		if s.users == 0 && s.failure == "" {
			delete(m.slots, name)
		}
	}
	select {
	case s.busy <- struct{}{}:
		return func() { leave(true) }, nil
	case <-ctx.Done():
		leave(false)
		return nil, ctx.Err()
	}
}

// enter adds a user to the slot of a replica.
func (m *Manager) enter(name string, how turn) *slot {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.slots[name]
	if s == nil {
		s = &slot{busy: make(chan struct{}, 1)}
		m.slots[name] = s
	}
	s.users++
	if how == interrupting {
		s.urgent++
		if s.interrupt != nil {
			s.interrupt()
		}
	}
	return s
}

// interruptBy lets others end the sync that has a slot.
func (m *Manager) interruptBy(name string, cancel context.CancelFunc) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.slots[name]
	s.interrupt = cancel
	if s.urgent > 0 {
		cancel()
	}
}

// noteLock records whether the holder of a slot could lock its replica.
func (m *Manager) noteLock(name string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.slots[name].failure, m.slots[name].failed = fault.Summary(err), time.Now()
}

func (m *Manager) lockFailure(name string) (when time.Time, text string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.slots[name]; s != nil && s.failure != "" {
		return s.failed, s.failure
	}
	return when, ""
}

// Run syncs the replicas of this node when they are due, until ctx ends.
func (m *Manager) Run(ctx context.Context) { panics.WithGroup(ctx, m.schedule) }

func (m *Manager) schedule(ctx context.Context, running *panics.Group) {
	s := &scheduler{Manager: m, places: make(chan struct{}, maxScheduled), running: running}
	for wait.Sleep(ctx, tick); ctx.Err() == nil; {
		m.askMembers(ctx)
		m.handOver()
		round, cancel := context.WithTimeout(ctx, tick)
		s.startDue(ctx, round.Done())
		<-round.Done()
		cancel()
	}
}

// scheduler is the state of Run.
type scheduler struct {
	*Manager
	places  chan struct{} // has a token for each running sync
	first   atomic.Int32  // how many of these syncs are a replica's first
	running *panics.Group
}

// startDue starts the syncs that are due as places become free, the longest waiting first, until the round ends.
func (s *scheduler) startDue(ctx context.Context, round <-chan struct{}) {
	list := s.List()
	slices.SortStableFunc(list, func(a, b v1.Replica) int { return a.Tried.Compare(b.Tried) })
	for _, r := range list {
		if r.Node != s.env.Self || !isDue(&r) {
			continue
		}
		select {
		case s.places <- struct{}{}:
		case <-round:
			return
		}
		if !s.launch(ctx, r.Name, r.Age == nil) {
			<-s.places
		}
	}
}

// launch begins a sync that has a place, and reports whether it has.
func (s *scheduler) launch(ctx context.Context, name string, first bool) bool {
	if s.isBusy(name) || first && s.first.Load() == maxFirst {
		return false
	}
	end, err := s.begin(ctx, name, waiting)
	if err != nil {
		return false
	}
	if first {
		s.first.Add(1)
	}
	s.running.Go(func() {
		defer func() { <-s.places }()
		if first {
			defer s.first.Add(-1)
		}
		defer end()
		s.syncScheduled(ctx, name)
	})
	return true
}

func isDue(r *v1.Replica) bool {
	since := time.Since(r.Tried)
	return since < -time.Minute || since >= time.Duration(r.Settings.Every)*time.Second || r.Error != "" && since >= retryTime
}

func (m *Manager) isBusy(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.slots[name] != nil && m.slots[name].users > 0
}

func (m *Manager) syncScheduled(ctx context.Context, name string) {
	defer func() {
		if cause := recover(); cause != nil {
			p := panics.Capture(cause)
			panics.Report(p)
			m.noteLock(name, p)
		}
	}()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m.interruptBy(name, cancel)
	if d, err := m.find(name); err == nil {
		_, _ = m.lockAndSync(ctx, d, false, func(uint64, uint64) {}) // its status has the error
	}
}

// askMembers finds the members that cannot sync replicas now. It asks only as far as runner needs to know.
func (m *Manager) askMembers(ctx context.Context) {
	absent := map[string]bool{}
	for _, d := range m.all() {
		for _, node := range m.candidates(d) {
			if _, asked := absent[node]; !asked {
				absent[node] = node != m.env.Self && !m.env.Answers(ctx, node)
			}
			if !absent[node] {
				break
			}
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.absent = absent
}

// handOver interrupts this node's syncs of replicas that another node now syncs. Requests go to that node,
// which cannot interrupt them, so their locks would prevent a promotion for as long as they take.
func (m *Manager) handOver() {
	for _, d := range m.all() {
		if m.runner(d) == m.env.Self {
			continue
		}
		locked.Do(&m.mu, func() {
			if s := m.slots[d.Name]; s != nil && s.interrupt != nil {
				s.interrupt()
			}
		})
	}
}

// candidates are the members in the order in which they look after a replica.
func (m *Manager) candidates(d *definition) []string {
	all := append(m.env.Members(), m.env.Self)
	slices.Sort(all)
	if i := slices.Index(all, d.Node); i >= 0 {
		return append([]string{d.Node}, slices.Delete(all, i, i+1)...)
	}
	return all
}

// reporter is the first candidate that answers. Two nodes may disagree for a while; the lock volume
// keeps them apart.
func (m *Manager) reporter(d *definition) string {
	all := m.candidates(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	return all[slices.IndexFunc(all, func(node string) bool { return !m.absent[node] })]
}

// runner is the node that syncs a replica.
func (m *Manager) runner(d *definition) string {
	if d.Shared {
		return m.reporter(d)
	}
	return d.Node
}

// NodeFor is the node that has to answer a request about a replica; "" if any can.
func (m *Manager) NodeFor(name string, test, removal bool) string {
	d, err := m.find(name)
	switch node := m.TestNode(name); {
	case err != nil:
		return ""
	case test && node != "" && slices.Contains(m.candidates(d), node):
		return node
	case test && node != "":
		return ""
	case removal: // also if its node is lost
		return m.reporter(d)
	}
	return m.runner(d)
}
