package member

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/agent/journal"
	"ringo/cluster/agent/link"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/cluster/keyupdate"
	"ringo/cluster/member/ftvm"
	"ringo/internal/oplock"
	"ringo/internal/plural"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/storage/clusterpool"
)

// session is a running membership, from start or join until Close or Leave.
type session struct {
	partialExtents atomic.Bool // that feature is settled

	m          *Member
	volume     *logVolume
	agent      *agent.Agent
	links      *link.Links
	heartbeats *heartbeat.Service // nil if links are not measured
	book       *link.AddressBook
	host       *host
	ft         *ftvm.Manager
	pools      *clusterpool.Manager
	cpu        *state.Processor // the model that this node offers
	cancel     context.CancelFunc
	work       sync.WaitGroup
	joining    atomic.Bool // from Join until twinWatch has seen a lease

	redefining   oplock.Mutex // so that a VM does not get an older definition after a newer one
	writers      writerIndex  // redefining protects it
	peeks        nvramPeeks
	derived      derived
	labels       labelCache
	reporter     reporter
	transferring oplock.Mutex // held while a store.Transfer is worked on
	admitting    oplock.Mutex // so that the changes of this node do not overtake each other; see admit

	mu        sync.Mutex // protects the fields up to quorumDiskErr
	bootstrap *bootstrap
	refused   string // why the cluster does not admit this node
	removed   bool   // a member has said so since this node last had a lease

	lostCapacity  string         // the problem, on the leader
	leasedAt      time.Time      // when the node last had a lease
	armedAt       time.Time      // when the quorum disk was last armed, or not needed
	disarmed      string         // the problem, once it has been unarmed for too long
	suspension    health.Problem // describes the suspension of HA
	mayRun        bool           // as in agent.View
	siteProblems  []string
	quorumDiskErr error // of the last access to it

	quorumDisk quorumDiskHandle
	paths      pathWatch
}

func newSession(m *Member, x *logVolume, k *bootstrap, j *journal.Journal) (*session, error) {
	own, err := keyupdate.LinkKeys(m.keys)
	if err != nil {
		return nil, err
	}
	listener, err := m.c.Listen()
	if err != nil {
		return nil, err
	}
	s := &session{m: m, volume: x, bootstrap: k, leasedAt: time.Now(), armedAt: time.Now(), cpu: m.Offer(), book: link.NewAddressBook(strconv.Itoa(Port), k.Members)}
	log := m.c.Node.Log
	s.host = newHost(m.c.Node, m.Self(), s.releaseVM, s.baseline)
	var sessionCtx context.Context
	sessionCtx, s.cancel = context.WithCancel(context.Background())
	s.startHeartbeats()
	c := link.Config{
		Keys:    own,
		Cluster: k.Cluster, Addresses: s.book.Addresses, SawAddress: s.book.SawAddress,
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return m.c.Dial(ctx, s.book.Dialable(address))
		},
		DialStream: func(ctx context.Context, address string) (net.Conn, error) {
			return m.c.DialStream(ctx, s.book.Dialable(address))
		},
		Receive: func(x *core.Message) {
			if x.Probe != nil {
				s.handleProbe(sessionCtx, x.From, x.Probe)
				return
			}
			if x.Standing != nil {
				s.handleStanding(x.From, x.Standing)
				return
			}
			if x.Moved != nil {
				s.learnMoves(x.Moved)
				return
			}
			s.agent.Receive(x)
		},
		Stream: s.servePeer,
		Log:    func(format string, args ...any) { log.Warnf("cluster "+k.Name+": "+format, args...) },
	}
	if s.heartbeats != nil {
		c.Connected, c.Revoked = s.heartbeats.Connected, s.heartbeats.Revoke
	}
	s.links = link.New(c)
	s.agent = agent.New(agent.Config{
		Core: core.Options{
			Name: m.c.Keys.Name, Memory: m.c.Node.HA.Allocatable(), CPUs: m.c.CPUs, Peers: slices.Sorted(maps.Keys(k.Members)),
			Succeeds: m.predecessors(),
		},
		Journal: j, Enlarge: x.enlarge, Host: s.host, Send: s.links.Send, Notice: s.logNotice, Record: s.swapRecord, Drift: m.c.Drift,
		Site: m.c.Node.Config.Node().Site, MayGoBack: m.c.Node.MayBootEarlierRelease, Changed: m.changed.Notify,
	})
	s.startPools(k.Cluster)
	s.ft = ftvm.New(sessionCtx, ftvm.Env{Node: m.c.Node, Self: m.Self(), Agent: s.agent, Dial: m.dialer, Owned: s.host.owned, Timeout: m.c.CheckpointTimeout})
	s.host.cluster = s.agent
	s.host.takeOver = s.ft.TakeOver
	s.host.proposeNVRAM = func(ctx context.Context, n *state.SetNVRAM) error {
		return s.proposeNVRAM(ctx, n.Content, state.Change{SetNVRAM: n})
	}
	m.c.Node.HA.SetCluster(s)
	m.c.Node.SetLiveCluster(s)
	m.c.Node.Migrations.SetSecondaries(s.ft)

	// The agent starts last, because it may run a VM at once. Nothing above may wait for it.
	s.agent.Start()
	s.work.Go(s.ft.Run)
	s.work.Go(func() { _ = s.links.Serve(listener) })
	s.work.Go(func() { s.syncLoop(sessionCtx) })
	s.work.Go(func() { s.finishChanges(sessionCtx) })
	s.work.Go(func() { s.placeNVRAMs(sessionCtx) })
	s.work.Go(func() { s.followLevel(sessionCtx) })
	s.work.Go(func() { s.keepInventory(sessionCtx) })
	s.work.Go(func() { s.watchPaths(sessionCtx) })
	s.work.Go(func() { s.watchStanding(sessionCtx) })
	s.work.Go(func() { s.tellOfMoves(sessionCtx) })
	return s, nil
}

// releaseVM tells the cluster that a guest has powered off, or why this node cannot run it.
func (s *session) releaseVM(key string, epoch uint64, why error) {
	if why != nil {
		s.agent.Refuse(key, epoch, shortReason(why))
		return
	}
	s.agent.Ended(key, epoch)
}

// close stops the session and halts its HA VMs. The log volume stays open.
func (s *session) close() {
	s.cancel()
	s.m.c.Node.HA.SetCluster(nil)
	s.m.c.Node.SetLiveCluster(nil)
	s.m.c.Node.Migrations.SetSecondaries(nil)
	s.agent.Close()
	s.links.Close()
	s.work.Wait()
	if s.heartbeats != nil {
		s.heartbeats.Close()
	}
	s.host.close()
	s.closePools()
	s.quorumDisk.close()
}

func (s *session) name() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bootstrap.Name
}

// logNotice logs an event of the core.
func (s *session) logNotice(n core.Notice) {
	log, format := s.m.c.Node.Log, "cluster "+s.name()+": %v"
	switch n.Kind {
	case core.Refused:
		s.mu.Lock()
		s.refused = n.Text
		s.mu.Unlock()
		log.Warnf(format, n)
	case core.Recovered, core.Rejoining, core.WonTieBreak, core.Restarted:
		log.Infof(format, n)
	case core.Lost, core.Halted:
		log.Errorf(format, n)
	default:
		log.Warnf(format, n)
	}
}

// standing is what syncLoop reads of the cluster's state.
type standing struct {
	member       bool
	endpoints    state.Endpoints     // of this node
	addresses    map[string][]string // by member
	quorumDisk   string
	leased       bool
	disarmed     bool
	leads        bool
	mayRun       bool
	suspension   health.Problem
	siteProblems []string
}

func standingOf(v agent.View, self string, links []Link) standing {
	x := standing{
		addresses: v.Addresses(), quorumDisk: v.Policy.QuorumDisk,
		leased: v.Leased, disarmed: v.Disarmed, leads: v.Leader == self, mayRun: v.MayRun,
		suspension: describeSuspension(v), siteProblems: siteProblems(v, self, links),
	}
	if m := v.Members[self]; m != nil {
		x.member, x.endpoints = true, m.Endpoints
	}
	return x
}

// syncLoop runs every second: it saves the other members' addresses, reports this node's addresses,
// CPU and memory, and applies the cluster state to the quorum disk and the VMs.
func (s *session) syncLoop(sessionCtx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var reported bootIDs
	var allocatable allocatableReports
	var watched time.Time
	for {
		select {
		case <-tick.C:
		case <-sessionCtx.Done():
			return
		}
		links := s.m.Links()
		now, err := agent.Read(s.agent, func(v agent.View) standing { return standingOf(v, s.m.Self(), links) })
		if agent.IgnoreNoState(err) != nil {
			return
		}
		s.observe(now.leased, now.quorumDisk, now.disarmed)
		s.observeSuspension(now.suspension, now.mayRun)
		s.mu.Lock()
		s.siteProblems = now.siteProblems
		s.mu.Unlock()
		if !now.member {
			continue
		}
		s.saveMembers(now.addresses)
		s.updateHeartbeatPeers()
		s.openQuorumDisk(now.quorumDisk)
		reported = s.reportProcessor(sessionCtx, reported)
		s.reportAllocatable(sessionCtx, &allocatable)
		if time.Since(watched) >= capacityInterval {
			s.watchCapacity(now.leads)
			watched = time.Now()
		}
		s.syncDefinitions()
		s.cancelStaleIncoming()
		if at := s.m.c.Endpoints(); len(at.Addresses) > 0 && !reflect.DeepEqual(at, now.endpoints) {
			ctx, cancel := context.WithTimeout(sessionCtx, 5*time.Second)
			_ = s.agent.Propose(ctx, state.Change{SetEndpoints: &state.SetEndpoints{Name: s.m.c.Keys.Name, Endpoints: at}}) // retried on the next tick
			cancel()
		}
	}
}

func (s *session) saveMembers(members map[string][]string) {
	if !s.book.Update(members) {
		return
	}
	s.mu.Lock()
	next := *s.bootstrap
	next.Members = members
	s.bootstrap = &next
	s.mu.Unlock()
	if err := s.volume.save(&next); err != nil {
		s.m.c.Node.Log.Errorf("cluster %s: where its members are cannot be kept: %v", next.Name, err)
	}
}

// waitJoined waits until the cluster has assigned this node a Raft ID.
func (s *session) waitJoined(ctx context.Context) error {
	err := s.agent.Await(ctx, func(v agent.View) bool {
		self := v.Members[s.m.Self()]
		return self != nil && self.ID != 0
	})
	if err == nil || errors.Is(err, agent.ErrStopped) {
		return err
	}
	if why := s.refusal(); why != "" {
		return fmt.Errorf("%w this node its place: it %s", ErrNoAnswer, why)
	}
	return fmt.Errorf("%w on port %d of any member", ErrNoAnswer, Port)
}

// votersTimeout is how long a node that has joined waits for the new voters. They take less than a second, unless
// members are down.
const votersTimeout = 3 * time.Second

// awaitVoters waits until as many members vote as the cluster's size allows. Until then, a cluster that has just got
// its third node does not outlive its first.
func (s *session) awaitVoters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, votersTimeout)
	defer cancel()
	err := s.agent.Await(ctx, func(v agent.View) bool { return v.VotersSettled && len(v.Voters) >= core.Seats(v.State) })
	if err != nil {
		s.m.c.Node.Log.Warnf("cluster %s: fewer members vote than could, until the others have caught up", s.name())
	}
}

// refusal returns why the cluster does not admit this node, or "".
func (s *session) refusal() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refused
}

// leaveTimeout is how long a node waits for the leader to confirm that it has left.
const leaveTimeout = 10 * time.Second

// hasLeader reports whether a leader answers within leaveTimeout. Without one, nothing that keeps a node from leaving can
// be resolved.
func (s *session) hasLeader(ctx context.Context) bool {
	limited, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	for s.agent.CatchUp(limited) != nil {
		if !wait.Sleep(limited, 100*time.Millisecond) {
			return errors.Is(ctx.Err(), context.Canceled) // a client that has given up must not decide it
		}
	}
	return true
}

// leave removes this node from the cluster, and waits until the quorum no longer needs it.
func (s *session) leave(ctx context.Context) error {
	type cluster struct {
		alone     bool
		dismissed bool
		vms       int
	}
	self := s.m.Self()
	c, err := agent.Read(s.agent, func(v agent.View) cluster {
		return cluster{alone: len(v.Members) == 1, dismissed: v.Members[self] == nil, vms: len(v.VMs)}
	})
	switch needed := s.checkNoStorage(c.alone); {
	case errors.Is(err, agent.ErrStopped), err != nil && s.refusal() != "", s.isRemoved():
		return nil // it is out of the cluster already
	case c.dismissed:
	case needed != nil:
		return needed
	case c.alone && c.vms > 0:
		return fmt.Errorf("%w: this is the last node, and the cluster has %s; make its VMs the node's own first", state.ErrInUse, plural.Of(c.vms, "VM"))
	case c.alone:
		return nil
	default:
		if err := s.removeMember(ctx, self); err != nil {
			return err
		}
	}
	// The core drops its state when the leader says that its vote is no longer needed.
	// Before that, erasing the log could take the quorum from those that stay.
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	err = s.agent.AwaitFunc(ctx, nil, func() bool {
		_, err := agent.Read(s.agent, func(agent.View) bool { return true })
		return err != nil
	})
	if err != nil && !errors.Is(err, agent.ErrStopped) {
		return fmt.Errorf("the cluster has not confirmed that it keeps its quorum without this node; try again: %w", err)
	}
	return nil
}

// removeMember proposes the removal of a member.
func (s *session) removeMember(ctx context.Context, name string) error {
	version, err := agent.Read(s.agent, func(v agent.View) (version uint64) {
		if v.Members[name] != nil {
			version = v.Members[name].Version
		}
		return version
	})
	if agent.IgnoreNoState(err) != nil {
		return err
	}
	return s.agent.Propose(ctx, state.Change{RemoveMember: &state.RemoveMember{Name: name, Version: version}})
}
