package clusterpool

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/oplock"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/route"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/clusterpool/unlock"
)

const commitTimeout = 5 * time.Second

// Env is what cluster pools need of their node.
type Env struct {
	Node, Site string
	Cluster    uint64
	Log        catalog.Log
	// Open connects to a LUN of a SAN, or opens one of this node's disks as a route.Local. A disk is
	// found by its header, or by its name if it has no ID yet. Instance 1 is a second connection to a
	// LUN, for the fencing probe.
	Open func(ctx context.Context, l *catalog.LUN, instance int) (r block.Registry, free func() error, err error)
	// Dial opens an authenticated connection to a peer, which passes it to Manager.Serve.
	Dial func(ctx context.Context, peer string) (net.Conn, error)
	// CheckEmpty says why a disk may hold somebody's data.
	CheckEmpty func(block.Disk) error
	// CheckRoom, unless it is nil, fails while the Log has no room for another volume or snapshot.
	CheckRoom func() error
	// CommitTime, unless it is nil, returns how long the Log takes to store a change. It must not block.
	CommitTime func() time.Duration
	// ResyncRate is how many bytes a second all resyncs of this node may copy together.
	ResyncRate func() uint64
	Account    *budget.Account
	// Unlock tells the node where it can get the keys of encrypted pools.
	Unlock unlock.Sources
	// KnowsBadRanges reports whether all members heed catalog.Volume.Unreadable. nil says that they do.
	KnowsBadRanges func() bool
	// KnowsPartialExtents reports whether every member will be able to open a volume with partial extents.
	// It must not block. nil says that they will.
	KnowsPartialExtents func() bool
	// Level returns the release level of the cluster, or of a node that is in none. It must not block. A nil function
	// means the newest level.
	Level        func() release.Level
	Infof, Warnf func(format string, args ...any)
}

// Level returns the level that limits the formats and the changes of the catalog.
func (m *Manager) Level() release.Level {
	if m.env.Level == nil {
		return release.Newest
	}
	return m.env.Level()
}

// AllowsPartialExtents reports whether pools may take that format.
func (m *Manager) AllowsPartialExtents() bool {
	return m.env.KnowsPartialExtents == nil || m.env.KnowsPartialExtents()
}

// timeForCommits is how long some changes take, one after the other. Each may have to wait for one that is being stored.
func (m *Manager) timeForCommits(changes int) time.Duration {
	if m.env.CommitTime == nil {
		return 0
	}
	return 2 * time.Duration(changes) * m.env.CommitTime()
}

// fenceLimit is how long a new owner waits for the fence of a leg before it goes on without it. A fence commits a new
// route, and then the end of the old one.
func (m *Manager) fenceLimit() time.Duration { return 8*time.Second + m.timeForCommits(2) }

// openTimeout is how long an open waits for the cluster and for the LUNs. Beside the fence, it commits the new owner and
// perhaps the loss of a leg.
func (m *Manager) openTimeout() time.Duration {
	return m.fenceLimit() + 7*time.Second + m.timeForCommits(2)
}

// Manager has the cluster volumes that a node uses. Any goroutine may use it.
type Manager struct {
	env    Env
	routes *route.Manager
	keys   *unlock.Keyring
	life   context.Context
	end    context.CancelFunc
	work   sync.WaitGroup
	serial atomic.Uint64 // of updates and of shares
	pacer  pacer

	scrubbing turn

	retries     retries
	definitions atomic.Pointer[definitions] // nil until SetDefinitions
	redefined   wait.Signal
	surveyed    atomic.Pointer[survey] // the latest
	watches     volumeWatches

	failures wait.Signal // a leg may have failed, so the monitor must look
	chores   wait.Signal // somebody waits for the housekeeping
	shortage wait.Signal // isShort has become true
	isShort  atomic.Bool // a domain of some pool is short of space

	releases releases

	mu      sync.Mutex // protects the maps
	locks   map[catalog.ID]*volumeLock
	owned   map[catalog.ID]*owned
	shared  map[catalog.ID]*shared
	repairs map[catalog.ID]*idleRepair
	sets    []*legSet
	// spent has the epoch in which this node last gave each volume up, while the catalog may not know.
	spent map[catalog.ID]uint64

	creating sync.Map // the IDs of the volumes for which Pool.make runs
	silent   silence  // of the owners of embedded volumes
}

// volumeLock serializes the opening and closing of one volume.
type volumeLock struct {
	oplock.Mutex
	users int // Manager.mu protects it
}

// NewManager begins to follow the catalog.
func NewManager(env Env) *Manager {
	m := &Manager{
		env: env, locks: map[catalog.ID]*volumeLock{}, owned: map[catalog.ID]*owned{}, shared: map[catalog.ID]*shared{},
		spent: map[catalog.ID]uint64{}, pacer: pacer{rate: env.ResyncRate, turns: make(chan struct{}, parallelResyncs)},
	}
	m.repairs = map[catalog.ID]*idleRepair{}
	m.scrubbing = make(turn, 1)
	m.watches.signals = map[catalog.ID]*volumeSignal{}
	m.life, m.end = context.WithCancel(context.Background())
	m.routes = route.NewManager(route.Env{
		Node: env.Node, Site: env.Site, Cluster: env.Cluster, Log: env.Log, Account: env.Account,
		Dial: env.Dial, Infof: env.Infof, Warnf: env.Warnf,
		Open: func(ctx context.Context, l *catalog.LUN) (block.Registry, func() error, error) {
			return env.Open(ctx, l, 0)
		},
		Verify: func(d block.Disk, l *catalog.LUN) error { return slab.Verify(d, env.Cluster, l) },
	})
	m.keys = unlock.New(unlock.Env{
		Sources: env.Unlock, Node: env.Node, Catalog: env.Cluster, Log: env.Log, Dial: env.Dial, Infof: env.Infof, Warnf: env.Warnf,
	})
	m.work.Go(func() { m.keys.Run(m.life) })
	m.work.Go(m.fireWatches)
	m.work.Go(m.monitor)
	m.work.Go((&housekeeper{Manager: m}).run)
	return m
}

// Close ends all I/O. Volumes that are still open fail their requests.
func (m *Manager) Close() {
	m.end()
	m.routes.Close()
	m.work.Wait()
}

// Serve forwards the requests of a peer until its connection ends.
func (m *Manager) Serve(peer string, conn net.Conn) error {
	return m.routes.Serve(peer, conn, func(question json.RawMessage) (any, error) {
		var q embeddedQuestion
		if json.Unmarshal(question, &q) == nil && q.Host != 0 {
			return m.answerEmbedded(peer, q)
		}
		return m.keys.Answer(peer, question)
	})
}

// State returns the latest catalog.
func (m *Manager) State() *catalog.State {
	s, _ := m.env.Log.State()
	return s
}

// Route returns the status of this node's route to a LUN.
func (m *Manager) Route(lun catalog.ID) route.Status {
	if r := m.routes.Router(lun); r != nil {
		return r.Status()
	}
	return route.Status{}
}

func (m *Manager) propose(ctx context.Context, c *catalog.Change) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	err := m.env.Log.Propose(ctx, c)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return err
}

// await calls done after each change of the catalog or of a route, until it is true or fails.
func (m *Manager) await(ctx context.Context, done func(*catalog.State) (bool, error)) error {
	routes := m.routes.Watch()
	defer routes.Close()
	for {
		s, newer := m.env.Log.State()
		if ok, err := done(s); ok || err != nil {
			return err
		}
		select {
		case <-newer:
		case <-routes.C:
		case <-ctx.Done():
			return ErrUnavailable
		}
	}
}

// lock takes a volume's lock, and returns the function that frees it.
func (m *Manager) lock(id catalog.ID) (unlock func()) {
	m.mu.Lock()
	l := m.locks[id]
	if l == nil {
		l = &volumeLock{}
		m.locks[id] = l
	}
	l.users++
	m.mu.Unlock()
	l.Lock()
	return func() {
		l.Unlock()
		m.mu.Lock()
		defer m.mu.Unlock()
		l.users--
		if l.users == 0 {
			delete(m.locks, id)
		}
	}
}

func newID() catalog.ID { return catalog.ID(rand.Uint64() | 1) }

// reachable reports whether requests to all LUNs of a leg are sent.
func (m *Manager) reachable(g *catalog.Leg) bool {
	for _, id := range g.LUNs() {
		if s := m.Route(id); !s.Ready || s.Failed {
			return false
		}
	}
	return true
}

// AvailableCopies counts the domains that have a current leg of a volume, except for legs on a LUN that this node has
// found unreachable. Only an owner drops such a leg, so the catalog of an idle volume still calls it current.
func (m *Manager) AvailableCopies(v *catalog.Volume) int { return v.CountDomains(m.Available) }

// Available reports whether AvailableCopies counts a leg.
func (m *Manager) Available(g *catalog.Leg) bool {
	return g.State == catalog.Current && !slices.ContainsFunc(g.LUNs(), func(id catalog.ID) bool { return m.Route(id).Failed })
}

// IsCutOffWithout reports whether a volume, as POOL/NAME, has current legs outside a peer, but this node reaches each of
// them only through that peer, or not at all. A route that is merely being changed does not count as lost.
func (m *Manager) IsCutOffWithout(volume, peer string) (cutOff bool) {
	s := m.State()
	pool, name, _ := strings.Cut(volume, "/")
	v := s.Find(pool, name)
	if v == nil {
		return false
	}
	isOnPeer := func(id catalog.ID) bool { return s.LUNs[id] != nil && s.LUNs[id].Node == peer }
	isLost := func(id catalog.ID) bool {
		r := m.Route(id)
		return r.Failed || r.Via == peer
	}
	for _, g := range v.Legs {
		if g.State != catalog.Current || slices.ContainsFunc(g.LUNs(), isOnPeer) {
			continue
		}
		if !slices.ContainsFunc(g.LUNs(), isLost) {
			return false
		}
		cutOff = true
	}
	return cutOff
}

// unreachableDomains lists the domains of a pool that have an active LUN without a route.
func (m *Manager) unreachableDomains(s *catalog.State, pool string) []string {
	domains := []string{}
	for _, l := range s.LUNsOf(pool) {
		if r := m.Route(l.ID); l.Adder == "" && l.State == catalog.Active && (!r.Ready || r.Failed) {
			domains = append(domains, l.Domain())
		}
	}
	return domains
}
