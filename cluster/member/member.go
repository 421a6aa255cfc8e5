package member

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/agent/journal"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/internal/oplock"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/migration"
	"ringo/node/network"
	"ringo/node/storage"
	"ringo/storage/block"
)

// Port is where members of a cluster talk to each other.
const Port = 7443

// Config holds the dependencies of a Member. For a function that is nil, the Member uses the Node's.
type Config struct {
	Node *node.Node
	Keys *keys.Node // of the bundle
	CPUs int        // for guests

	Listen func() (net.Listener, error)
	Dial   func(ctx context.Context, address string) (net.Conn, error)
	// DialStream is for connections that carry block requests; nil is like Dial.
	DialStream func(ctx context.Context, address string) (net.Conn, error)
	// Packets opens the port for heartbeats. It may fail: then links are not measured.
	Packets   func() (heartbeat.Socket, error)
	Endpoints func() state.Endpoints // this node's current addresses
	// OpenLUN opens a LUN of a SAN.
	OpenLUN func(name string) (d block.Shared, free func() error, err error)
	// Drift is passed to agent.Config.
	Drift float64
	// CheckpointTimeout is the Timeout of ftvm.Env.
	CheckpointTimeout time.Duration
}

var (
	// ErrNoCluster says that the node is in no cluster.
	ErrNoCluster = errcode.NoCluster.Suggest("this node is in no cluster", remedy.CreateOrJoinCluster)
	// ErrAlreadyMember says that the node is in a cluster already.
	ErrAlreadyMember = errcode.Conflict.Suggest("this node is in a cluster already", remedy.LeaveCluster)
	// ErrNoAnswer says that the cluster has not answered in time.
	ErrNoAnswer = errcode.Timeout.New("the cluster does not answer", "look at the networks with the role heartbeat, and at the log of the other node")
)

// Member is a node's membership in a cluster, if it has one. Any goroutine may use it.
type Member struct {
	c       Config
	end     context.CancelFunc // ends resumeLater
	changed wait.Signal
	dial    atomic.Pointer[func(node string) migration.Dialer]

	change  oplock.Mutex // serializes Create, Join, Leave, Close and SetKeys; protects keys
	keys    *keys.Node   // after the last rotation
	mu      sync.Mutex   // protects current and failed
	current *session
	failed  error // why the node could not resume its membership at start
}

// New resumes the node's membership, if it has one. An error says why it could not; the Member can
// be used all the same.
func New(c Config) (*Member, error) {
	n := c.Node
	if c.Listen == nil {
		c.Listen = func() (net.Listener, error) { return n.Networks.Listen(bundle.RoleHeartbeat, Port) }
	}
	if c.DialStream == nil {
		c.DialStream = c.Dial
	}
	if c.Dial == nil {
		c.DialStream = func(ctx context.Context, address string) (net.Conn, error) {
			return n.Networks.Dial(ctx, bundle.RoleHeartbeat, network.Bulk, address)
		}
		c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return n.Networks.Dial(ctx, bundle.RoleHeartbeat, "tcp", address)
		}
	}
	if c.Packets == nil {
		c.Packets = func() (heartbeat.Socket, error) { return n.Networks.ListenPacket(bundle.RoleHeartbeat, Port) }
	}
	if c.Endpoints == nil {
		c.Endpoints = func() (p state.Endpoints) {
			for _, a := range n.Networks.Addresses(bundle.RoleHeartbeat) {
				p.Addresses = append(p.Addresses, a.String())
			}
			for _, a := range n.Networks.Addresses(bundle.RoleManagement) {
				p.API = append(p.API, a.String())
			}
			return p
		}
	}
	if c.OpenLUN == nil {
		c.OpenLUN = n.SAN.OpenShared
	}
	m := &Member{c: c}
	m.keys, _ = n.Config.Store().Keys(c.Keys) // the registry of users logs an error
	var life context.Context
	life, m.end = context.WithCancel(context.Background())
	n.OnClose(m.Close)
	closed := closedPools(n)
	err := m.resume()
	m.failed = err
	if len(closed) > 0 {
		go m.resumeLater(life, closed)
	}
	return m, err
}

// resumeLater looks for the log volume in the local pools that open after the node's start.
func (m *Member) resumeLater(ctx context.Context, closed []*storage.LocalPool) {
	for len(closed) > 0 && m.session() == nil && wait.Sleep(ctx, time.Second) {
		before := len(closed)
		if closed = slices.DeleteFunc(closed, isOpen); len(closed) == before {
			continue
		}
		m.change.Lock()
		if ctx.Err() == nil && m.session() == nil {
			err := m.resume()
			m.mu.Lock()
			m.failed = err
			m.mu.Unlock()
		}
		m.change.Unlock()
	}
}

func (m *Member) resume() error {
	x, err := findLogVolume(m.c.Node)
	if x == nil || err != nil {
		return err
	}
	k, err := x.read()
	if err != nil {
		return errors.Join(err, x.close())
	}
	j, err := journal.Open(x.log)
	if errors.Is(err, journal.ErrDamaged) || errors.Is(err, journal.ErrNone) {
		// The node has lost its Raft vote, so it rejoins under a new ID.
		m.c.Node.Log.Errorf("cluster %s: %v; the node joins it again", k.Name, err)
		j, err = journal.Create(x.log)
	}
	if err != nil {
		return errors.Join(err, x.close())
	}
	if err := m.startSession(x, k, j); err != nil {
		return errors.Join(err, x.close())
	}
	return nil
}

// startSession starts a session from the content of the log volume. After an error the caller still
// owns the volume.
func (m *Member) startSession(x *logVolume, k *bootstrap, j *journal.Journal) error {
	s, err := newSession(m, x, k, j)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.current, m.failed = s, nil
	m.changed.Notify()
	return nil
}

func (m *Member) session() *session {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current
}

// Close stops the membership until the node's next start. HA VMs that run here freeze when the
// lease expires.
func (m *Member) Close() {
	m.end()
	m.change.Lock()
	defer m.change.Unlock()
	if s := m.takeSession(); s != nil {
		s.close()
		if err := s.volume.close(); err != nil {
			m.c.Node.Log.Errorf("the cluster's log: %v", err)
		}
	}
}

func (m *Member) takeSession() *session {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.current
	m.current = nil
	m.changed.Notify()
	return s
}

// self returns this node's record as a new member.
func (m *Member) self() state.Member {
	return state.Member{Name: m.c.Keys.Name, Memory: m.c.Node.HA.Allocatable(), CPUs: m.c.CPUs, Processor: m.Offer().At(m.level()), Endpoints: m.c.Endpoints()}
}

// Create makes a cluster that has only this node.
func (m *Member) Create(name string) error {
	m.change.Lock()
	defer m.change.Unlock()
	if m.session() != nil {
		return ErrAlreadyMember
	}
	first := state.New(m.self())
	first.ID, first.Name, first.Policy.Level = rand.Uint64()|1, name, m.level()
	x, err := createLogVolume(m.c.Node)
	if err != nil {
		return err
	}
	k := &bootstrap{Cluster: first.ID, Name: name, Members: map[string][]string{m.c.Keys.Name: m.c.Endpoints().Addresses}}
	j, err := journal.Create(x.log)
	if err == nil {
		err = j.Append(core.CreateFrom(first).Write())
	}
	if err == nil {
		err = x.save(k)
	}
	if err == nil {
		err = m.startSession(x, k, j)
	}
	if err != nil {
		return errors.Join(err, x.remove())
	}
	m.c.Node.Log.Infof("cluster %s: created", name)
	return nil
}

// Invitation holds the data that a node needs to join a cluster.
type Invitation struct {
	Cluster uint64
	Name    string
	Members map[string][]string // addresses by name
	// Level is the level of the member that has invited; 0 if it is not known. The state of a cluster of release 0.1
	// does not tell the level.
	Level release.Level
}

// Invite admits a node or a witness as a member, or readmits one that has lost its disk.
func (m *Member) Invite(ctx context.Context, who state.Member) (*Invitation, error) {
	s := m.session()
	if s == nil {
		return nil, ErrNoCluster
	}
	who.Processor = who.Processor.At(m.level())
	err := s.agent.Propose(ctx, state.Change{AddMember: &who})
	if errors.Is(err, state.ErrExists) {
		err = s.agent.Propose(ctx, state.Change{SetEndpoints: &state.SetEndpoints{Name: who.Name, Endpoints: who.Endpoints}})
	}
	if err != nil {
		return nil, err
	}
	return agent.Read(s.agent, func(v agent.View) *Invitation {
		return &Invitation{Cluster: v.ID, Name: v.Name, Members: v.Addresses()}
	})
}

// joinTimeout is how long a joining node waits for its Raft ID. The lease of a lost node of the
// same name must expire first.
const joinTimeout = 20 * time.Second

// Join makes the node a member of a cluster that has invited it.
func (m *Member) Join(ctx context.Context, i *Invitation) (err error) {
	m.change.Lock()
	defer m.change.Unlock()
	if m.session() != nil {
		return ErrAlreadyMember
	}
	if own := m.level(); i.Level != 0 && i.Level < own {
		m.c.Node.FollowLevel(i.Level)
		defer func() {
			if err != nil {
				m.c.Node.FollowLevel(own)
			}
		}()
	}
	x, err := createLogVolume(m.c.Node)
	if err != nil {
		return err
	}
	k := &bootstrap{Cluster: i.Cluster, Name: i.Name, Members: maps.Clone(i.Members)}
	j, err := journal.Create(x.log)
	if err == nil {
		err = x.save(k)
	}
	if err == nil {
		err = m.startSession(x, k, j)
	}
	if err != nil {
		return errors.Join(err, x.remove())
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	s := m.session()
	s.joining.Store(true)
	if err := s.waitJoined(ctx); err != nil {
		m.takeSession()
		s.close()
		return errors.Join(err, x.remove())
	}
	s.takeLevel()
	s.reportProcessor(ctx, nil) // syncLoop retries
	s.awaitVoters(ctx)
	m.c.Node.Log.Infof("cluster %s: this node has joined", i.Name)
	return nil
}

// Leave ends the node's membership. The node must own no HA VMs. With force it forgets a cluster
// that does not answer; if that cluster still exists, it sees the node as lost.
func (m *Member) Leave(ctx context.Context, force bool) error {
	m.change.Lock()
	defer m.change.Unlock()
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if !force || s.hasLeader(ctx) {
		if err := s.leave(ctx); err != nil && !(force && errors.Is(err, context.DeadlineExceeded)) {
			return err
		}
	}
	m.takeSession()
	s.close()
	m.c.Node.Log.Infof("cluster %s: this node has left", s.name())
	errs := []error{s.pools.ForgetKeys()}
	for _, t := range m.c.Node.Config.Store().Transfers() { // their VMs stay this node's
		errs = append(errs, m.c.Node.Config.Store().EndTransfer(t.VM))
	}
	return errors.Join(append(errs, s.volume.remove())...)
}

// Remove ends the membership of another node that does not answer.
func (m *Member) Remove(ctx context.Context, name string) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if name == m.c.Keys.Name {
		return fmt.Errorf("%w: it leaves by itself", ErrAlreadyMember)
	}
	return s.removeMember(ctx, name)
}
