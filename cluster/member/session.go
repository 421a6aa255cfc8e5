package member

import (
	"context"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/agent/journal"
	"ringo/cluster/agent/link"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/hv/cpuid"
	"ringo/internal/oplock"
)

// session is the time in which a node is in a cluster.
type session struct {
	m     *Member
	place *place
	agent *agent.Agent
	links *link.Links
	beats *heartbeat.Beats // nil: there are none
	book  *link.Book
	host  *host
	cpu   *state.Processor // what this node's offers
	end   context.CancelFunc
	work  sync.WaitGroup

	amending oplock.Mutex // so that a VM does not get an older definition after a newer one

	mu      sync.Mutex
	known   *known
	refused string // why the cluster does not take this node

	leasedAt time.Time // when the node last had a lease
	armedAt  time.Time // when the quorum disk was last armed, or not needed
	disarmed string    // the problem, once it has been unarmed for too long
	tieErr   error     // of the last access to it

	tie   tie
	paths pathWatch
}

func newSession(m *Member, x *place, k *known, j *journal.Journal) (*session, error) {
	own, err := m.c.Keys.Certificate()
	if err != nil {
		return nil, err
	}
	listener, err := m.c.Listen()
	if err != nil {
		return nil, err
	}
	s := &session{m: m, place: x, known: k, leasedAt: time.Now(), armedAt: time.Now(), cpu: m.Offer(), book: link.NewBook(strconv.Itoa(Port), k.Members)}
	ready := make(chan struct{}) // closed when there is an agent
	defer close(ready)
	log := m.c.Node.Log
	s.host = newHost(m.c.Node, m.Self(), func(vm string, epoch uint64, why error) {
		<-ready
		if why != nil {
			s.agent.Refuse(vm, epoch, brief(why))
			return
		}
		s.agent.Ended(vm, epoch)
	}, func(f func(*state.State)) {
		<-ready
		_ = s.agent.View(func(v agent.View) {
			if v.State != nil {
				f(v.State)
			}
		})
	}, func() *cpuid.Baseline {
		<-ready
		return s.processors().Common
	})
	var life context.Context
	life, s.end = context.WithCancel(context.Background())
	s.measure()
	c := link.Config{
		Keys:    link.Keys{Name: m.c.Keys.Name, Certificate: own, Authority: m.c.Keys.Authority, Time: m.c.Keys.Now},
		Cluster: k.Cluster, Ways: s.book.Ways, Heard: s.book.Heard,
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return m.c.Dial(ctx, s.book.Dialable(address))
		},
		Receive: func(x *core.Message) {
			if x.Probe != nil {
				s.probed(life, x.From, x.Probe)
				return
			}
			s.agent.Receive(x)
		},
		Log: func(format string, args ...any) { log.Warnf("cluster "+k.Name+": "+format, args...) },
	}
	if s.beats != nil {
		c.Met = s.beats.Met
	}
	s.links = link.New(c)
	s.agent = agent.New(agent.Config{
		Core:    core.Options{Name: m.c.Keys.Name, Memory: m.c.Node.HA.Allocatable(), CPUs: m.c.CPUs, Peers: slices.Sorted(maps.Keys(k.Members))},
		Journal: j, Host: s.host, Send: s.links.Send, Notice: s.notice, Record: s.swap, Drift: m.c.Drift,
	})
	m.c.Node.HA.SetCluster(s)
	s.work.Go(func() { _ = s.links.Serve(listener) })
	s.work.Go(func() { s.attend(life) })
	s.work.Go(func() { s.watchPaths(life) })
	return s, nil
}

// close ends all but the place. The VMs that the cluster has here end too.
func (s *session) close() {
	s.end()
	s.m.c.Node.HA.SetCluster(nil)
	s.agent.Close()
	s.links.Close()
	s.work.Wait()
	if s.beats != nil {
		s.beats.Close()
	}
	s.host.close()
	s.tie.close()
}

func (s *session) name() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known.Name
}

// notice tells people what the cluster has found.
func (s *session) notice(n core.Notice) {
	log, format := s.m.c.Node.Log, "cluster "+s.name()+": %v"
	switch n.Kind {
	case core.Refused:
		s.mu.Lock()
		s.refused = n.Text
		s.mu.Unlock()
		log.Warnf(format, n)
	case core.Back, core.Resigned, core.Alone:
		log.Infof(format, n)
	case core.Lost, core.Halted:
		log.Errorf(format, n)
	default:
		log.Warnf(format, n)
	}
}

// attend keeps on the disk where the others are, and tells them where this node is.
func (s *session) attend(life context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var told starts
	var lent uint64
	for {
		select {
		case <-tick.C:
		case <-life.Done():
			return
		}
		now, own, member, unit := map[string][]string{}, state.Place{}, false, ""
		leased, disarmed := false, false
		err := s.agent.View(func(v agent.View) {
			if v.State == nil {
				return
			}
			unit, leased, disarmed = v.Policy.Unit, v.Leased, v.Disarmed
			for _, m := range v.Members {
				now[m.Name] = m.Addresses
			}
			if m := v.Members[s.m.c.Keys.Name]; m != nil {
				own, member = m.Place, true
			}
		})
		if err != nil {
			return
		}
		s.observe(leased, unit, disarmed)
		if !member {
			continue
		}
		s.remember(now)
		s.greet()
		s.openTie(unit)
		told = s.offer(life, told)
		lent = s.lend(life, lent)
		s.amend()
		s.dropArrivals()
		if at := s.m.c.Place(); len(at.Addresses) > 0 && !reflect.DeepEqual(at, own) {
			ctx, cancel := context.WithTimeout(life, 5*time.Second)
			_ = s.agent.Do(ctx, state.Change{Locate: &state.Locate{Name: s.m.c.Keys.Name, Place: at}}) // else the next time
			cancel()
		}
	}
}

func (s *session) remember(members map[string][]string) {
	if !s.book.Learn(members) {
		return
	}
	s.mu.Lock()
	next := *s.known
	next.Members = members
	s.known = &next
	s.mu.Unlock()
	if err := s.place.save(&next); err != nil {
		s.m.c.Node.Log.Errorf("cluster %s: where its members are cannot be kept: %v", next.Name, err)
	}
}

// settle waits until the cluster has given this node its place.
func (s *session) settle(ctx context.Context) error {
	for {
		in := false
		err := s.agent.View(func(v agent.View) {
			in = v.State != nil && v.Members[s.m.c.Keys.Name] != nil && v.Members[s.m.c.Keys.Name].ID != 0
		})
		if in || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.refused != "" {
				return fmt.Errorf("%w this node its place: it %s", ErrSilent, s.refused)
			}
			return fmt.Errorf("%w on port %d of any member", ErrSilent, Port)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// leaveTime is how long a node waits for the leader to confirm that it has left.
const leaveTime = 10 * time.Second

// dismiss takes this node out of the cluster, and waits until the others do without it.
func (s *session) dismiss(ctx context.Context) error {
	self, alone, used := s.m.c.Keys.Name, false, 0
	dismissed, out := false, false
	err := s.agent.View(func(v agent.View) {
		if v.State != nil {
			alone, used = len(v.Members) == 1, len(v.VMs)
			dismissed = v.Members[self] == nil
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		out = s.refused != ""
	})
	switch {
	case err != nil || out:
		return nil // it takes no part already
	case dismissed:
	case alone && used > 0:
		return fmt.Errorf("%w: this is the last node, and the cluster has %d VMs; make them the node's own first", state.ErrInUse, used)
	case alone:
		return nil
	default:
		if err := s.strike(ctx, self); err != nil {
			return err
		}
	}
	// The core drops its state when the leader says that its vote is no longer needed.
	// Before that, erasing the log could take the quorum from those that stay.
	ctx, cancel := context.WithTimeout(ctx, leaveTime)
	defer cancel()
	for {
		gone := false
		if err := s.agent.View(func(v agent.View) { gone = v.State == nil }); gone || err != nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the cluster has not confirmed that it keeps its quorum without this node; try again: %w", ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// strike ends a membership.
func (s *session) strike(ctx context.Context, name string) error {
	var version uint64
	err := s.agent.View(func(v agent.View) {
		if v.State != nil && v.Members[name] != nil {
			version = v.Members[name].Version
		}
	})
	if err != nil {
		return err
	}
	return s.agent.Do(ctx, state.Change{Dismiss: &state.Dismiss{Name: name, Version: version}})
}
