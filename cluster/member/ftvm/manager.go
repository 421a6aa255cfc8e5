package ftvm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"ringo/api/advice"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/hv/ft"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/migration"
	"ringo/node/vm"
)

// pollInterval is how often a stream checks the state of its VM on this node, while it waits for a change.
const pollInterval = 10 * time.Millisecond

// Env holds the dependencies of a Manager.
type Env struct {
	Node  *node.Node
	Self  string
	Agent *agent.Agent
	Dial  func(node string) migration.Dialer
	// Owned returns the node's instance of an HA VM, or nil, and the epoch in which the node owns it.
	Owned func(key string) (*vm.VM, uint64)
	// Timeout is the silence after which a peer is suspected; 0 is ft.DefaultTimeout.
	Timeout time.Duration
}

// Manager runs the primaries and the secondaries of a node. Any goroutine may use it.
type Manager struct {
	env  Env
	life context.Context
	work sync.WaitGroup

	mu          sync.Mutex
	streams     map[streamKey]*stream
	secondaries map[string]*secondary // by helloID
}

// New returns a manager that works until life ends.
func New(life context.Context, env Env) *Manager {
	env.Timeout = cmp.Or(env.Timeout, ft.DefaultTimeout)
	return &Manager{env: env, life: life, streams: map[streamKey]*stream{}, secondaries: map[string]*secondary{}}
}

// Run seeds each new secondary of this node's VMs. It returns when the manager has stopped.
func (m *Manager) Run() {
	w := m.env.Agent.Watch()
	defer w.Close()
	for {
		_, _ = agent.Read(m.env.Agent, m.seedNew)
		select {
		case <-w.C:
		case <-m.life.Done():
			m.awaitStreams()
			return
		}
	}
}

// seedNew starts the missing streams. It runs inside Read, because later a secondary could be protected or dropped.
func (m *Manager) seedNew(view agent.View) struct{} {
	for v := range view.Owned {
		for _, x := range v.Secondaries {
			if !x.Protected {
				m.start(m.newStream(v, x))
			}
		}
	}
	return struct{}{}
}

// start runs a stream, unless its secondary already has one.
func (m *Manager) start(s *stream) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.streams[s.streamKey] != nil || m.life.Err() != nil {
		return
	}
	for _, o := range m.streams {
		if o.epoch == s.epoch {
			s.switching = o.switching
		}
	}
	m.streams[s.streamKey] = s
	m.work.Go(func() {
		s.run()
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.streams, s.streamKey)
	})
}

// awaitStreams waits for all streams, after life has ended. Taking the lock first waits for a start that is under way.
func (m *Manager) awaitStreams() {
	m.mu.Lock()
	clear(m.streams)
	m.mu.Unlock()
	m.work.Wait()
}

// DropSecondaries drops all secondaries of a VM that runs on this node. It fails if one of them has taken over.
func (m *Manager) DropSecondaries(ctx context.Context, key string) error {
	v := m.record(key)
	if !v.FaultTolerant {
		return nil
	}
	for _, x := range v.Secondaries {
		if v.Owner != m.env.Self {
			break
		}
		err := m.propose(ctx, state.SecondaryChange{Op: state.DropSecondary, VM: key, Epoch: v.Epoch, ID: x.ID})
		if err != nil && !errors.Is(err, state.ErrStale) {
			return err
		}
	}
	if now := m.record(key); now.Owner != m.env.Self || now.Epoch != v.Epoch {
		return fmt.Errorf("%w: VM %q is not on this node any more", state.ErrStale, v.Name)
	}
	return nil
}

func (m *Manager) propose(ctx context.Context, c state.SecondaryChange) error {
	return m.env.Agent.Propose(ctx, state.Change{Secondary: &c})
}

// awaitLeader returns true once the leader has answered. It is called before a drop or a promotion is proposed.
// Otherwise a node that can send but not receive would win the VM, lose its lease, and have the VM restarted.
func (m *Manager) awaitLeader(ctx context.Context) bool {
	for patience := m.env.Timeout; ; patience = min(patience+patience/8, answerTimeout) {
		short, cancel := context.WithTimeout(ctx, patience)
		err := m.env.Agent.CatchUp(short)
		cancel()
		if err == nil || !wait.Sleep(ctx, pollInterval) {
			return err == nil
		}
	}
}

func (m *Manager) mayRun() bool {
	may, _ := agent.Read(m.env.Agent, func(v agent.View) bool { return v.MayRun })
	return may
}

// record returns a copy of a VM's record, which is empty if this node knows none.
func (m *Manager) record(key string) *state.VM {
	record, _ := agent.Read(m.env.Agent, func(view agent.View) state.VM {
		if v := view.VMs[key]; v != nil {
			return *v
		}
		return state.VM{}
	})
	return &record
}

// while returns a context that ends as soon as holds is false for the VM's record.
func (m *Manager) while(ctx context.Context, key string, holds func(*state.VM) bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		_ = m.env.Agent.AwaitFunc(ctx, nil, func() bool { return !holds(m.record(key)) })
	}()
	return ctx, cancel
}

// switchoverTime returns how long the secondaries wait for the end of a switchover before they suspect its nodes.
func (m *Manager) switchoverTime() time.Duration { return 10 * m.env.Timeout }

// helloID names a secondary in the migration protocol.
func helloID(id uint64) string { return fmt.Sprintf("secondary-%d", id) }

// reason turns an error, which may be nil, into one line that is short enough for the cluster log.
func reason(err error) string {
	const most = 300
	if err == nil {
		return ""
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return "the other node has closed the connection"
	}
	text := log.Printable(strings.Join(strings.Fields(advice.Text(err)), " "))
	return strings.ToValidUTF8(text[:min(len(text), most)], "")
}
