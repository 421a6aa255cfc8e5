package route

import (
	"context"
	"net"
	"sync"
	"time"

	"ringo/internal/wait"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/catalog"
)

// Env is what routes need of their node.
type Env struct {
	Node, Site string
	Cluster    uint64
	Log        catalog.Log
	// Account is charged for the kept writes. It may be nil.
	Account *budget.Account
	// Open connects to a LUN of a SAN, or opens one of this node's disks (Local).
	Open func(ctx context.Context, l *catalog.LUN) (r block.Registry, free func() error, err error)
	// Verify says why a disk is not this LUN of this cluster.
	Verify func(d block.Disk, l *catalog.LUN) error
	// Dial opens an authenticated connection to a peer, which passes it to Manager.Serve.
	Dial         func(ctx context.Context, peer string) (net.Conn, error)
	Infof, Warnf func(format string, args ...any)
}

// Manager has a Router for each LUN of the catalog. Any goroutine may use it.
type Manager struct {
	env     Env
	life    context.Context
	end     context.CancelFunc
	work    sync.WaitGroup
	changed wait.Signal

	mu      sync.Mutex // protects routers
	routers map[catalog.ID]*Router
}

// NewManager begins to follow the catalog.
func NewManager(env Env) *Manager {
	m := &Manager{env: env, routers: map[catalog.ID]*Router{}}
	m.life, m.end = context.WithCancel(context.Background())
	m.work.Go(m.follow)
	return m
}

// Close fails all requests and closes the LUNs. Their keys stay registered.
func (m *Manager) Close() {
	m.mu.Lock()
	m.end()
	m.mu.Unlock()
	m.work.Wait()
}

// Watch fires when the status of a router has changed.
func (m *Manager) Watch() *wait.Watch { return m.changed.Watch() }

func (m *Manager) follow() {
	for {
		s, newer := m.env.Log.State()
		if len(s.LUNs) > 0 && s.Nodes[m.env.Node] == 0 {
			if m.propose(m.life, &catalog.Change{Enroll: true}) != nil && !wait.Sleep(m.life, time.Second) {
				return
			}
			continue
		}
		for id := range sortedKeys(s.LUNs) {
			m.Router(id)
		}
		select {
		case <-newer:
		case <-m.life.Done():
			return
		}
	}
}

// Router returns the router of a LUN; nil if the catalog has no such LUN, or none with a header yet.
func (m *Manager) Router(id catalog.ID) *Router {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.routers[id]; r != nil {
		return r
	}
	s, _ := m.env.Log.State()
	l := s.LUNs[id]
	if l == nil || l.Adder != "" || m.life.Err() != nil {
		return nil
	}
	r := newRouter(m, l)
	m.routers[id] = r
	m.work.Go(func() {
		r.run()
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.routers, id)
	})
	return r
}

// closeTime is how long AwaitRemoved waits.
const closeTime = 5 * time.Second

// AwaitRemoved waits until the LUNs that have left the catalog are closed, so that they can be added again.
func (m *Manager) AwaitRemoved(ctx context.Context) {
	for end := time.Now().Add(closeTime); m.hasRemoved() && time.Now().Before(end) && wait.Sleep(ctx, 10*time.Millisecond); {
	}
}

func (m *Manager) hasRemoved() bool {
	s, _ := m.env.Log.State()
	m.mu.Lock()
	defer m.mu.Unlock()
	for id := range m.routers {
		if s.LUNs[id] == nil {
			return true
		}
	}
	return false
}

// commitTimeout bounds one proposal. The conditions for it are looked at again afterwards.
const commitTimeout = 5 * time.Second

func (m *Manager) propose(ctx context.Context, c *catalog.Change) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return m.env.Log.Propose(ctx, c)
}
