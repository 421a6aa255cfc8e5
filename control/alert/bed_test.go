package alert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/replicated"
	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/node/health"
)

// bed has engines with real tables, and models of their cluster and their receivers.
type bed struct {
	vms []vmid.Ref
	*testing.T
	names []string
	level release.Level // 0: the newest

	mu        sync.Mutex
	nodes     map[string]*machine
	leader    string
	failovers []Failover
	notices   []Notice
	onSilence func() // if set, it is called with mu held while a request to a node gets no answer
	receivers []bundle.Receiver
	broken    map[string]bool     // receivers
	got       map[string][]string // by receiver: "raised path-lost lun 1"
	senders   []string
	dropped   bool
}

type machine struct {
	bed      *bed
	problems []health.Problem
	cut      bool
	// lingers keeps a machine that is off among those that are heard, as its last heartbeat does for a moment.
	lingers bool
	saved   []byte

	engine  *Engine // nil while it is off
	tables  *replicated.Tables
	started time.Time
	stop    func()
}

func (m *machine) SetTables(text []byte) { m.bed.set(func() { m.saved = text }) }
func (m *machine) Flush() error          { return nil }
func (m *machine) Capacity() uint64      { return 1 << 20 }

// inBed runs a test with a single node or a cluster, whose first node leads. They are past their start.
func inBed(t *testing.T, names []string, test func(*bed)) {
	synctest.Test(t, func(t *testing.T) {
		b := &bed{
			T: t, names: names, nodes: map[string]*machine{}, leader: names[0], broken: map[string]bool{}, got: map[string][]string{},
			receivers: []bundle.Receiver{{Name: "ops", Webhook: "x"}},
		}
		for _, name := range names {
			b.nodes[name] = &machine{bed: b}
		}
		for _, name := range names {
			b.start(name)
			defer b.stop(name)
		}
		time.Sleep(warmUpTime + time.Minute)
		test(b)
	})
}

func (b *bed) set(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

func (b *bed) report(node string, all ...health.Problem) {
	b.set(func() { b.nodes[node].problems = all })
}

var errUnreachable = errors.New("no answer")

// reach returns a copy of a machine that another can talk to.
func (b *bed) reach(from, to string) (m machine, err error) {
	b.set(func() {
		if m = *b.nodes[to]; m.engine == nil || m.cut || b.nodes[from].cut {
			err = errUnreachable
		}
	})
	return m, err
}

func (b *bed) start(name string) {
	m := b.nodes[name]
	tables, err := replicated.Open(replicated.Config{
		Node: name, Storage: m,
		Members: func() []string {
			return slices.DeleteFunc(slices.Clone(b.names), func(o string) bool { return o == name })
		},
		Send: func(_ context.Context, to string, x replicated.Exchange) (replicated.Exchange, error) {
			far, err := b.reach(name, to)
			if err != nil {
				return replicated.Exchange{}, err
			}
			return far.tables.Receive(x), nil
		},
	}, m.saved)
	require.NoError(b, err)
	e := New(Config{
		Node: name, Tables: tables, Cluster: func() *Cluster { return b.cluster(name) },
		FindVM: b.findVM, Reporter: b, Level: func() release.Level { return cmp.Or(b.level, release.Newest) },
		Problems: func() (all []health.Problem) {
			var e *Engine
			b.set(func() { all, e = m.problems, m.engine })
			return slices.Concat(all, e.Problems())
		},
		Ask: func(_ context.Context, to Member) (Report, error) {
			far, err := b.reach(name, to.Name)
			if err != nil {
				b.set(func() {
					if b.onSilence != nil {
						b.onSilence()
					}
				})
				return Report{}, err
			}
			return Report{Problems: slices.Concat(far.problems, far.engine.Problems()), Ready: true, Uptime: time.Since(far.started)}, nil
		},
		Receivers: func() (all []bundle.Receiver) {
			b.set(func() { all = b.receivers })
			return all
		},
		Send:  func(_ context.Context, r bundle.Receiver, m v1.AlertMessage) error { return b.deliver(name, r, m) },
		Warnf: b.Logf, Changed: func() {},
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	b.set(func() {
		m.engine, m.tables, m.started = e, tables, time.Now()
		m.stop = func() {
			cancel()
			running.Wait()
		}
	})
	running.Go(func() { tables.Run(ctx) })
	running.Go(func() { e.Run(ctx) })
}

func (b *bed) stop(name string) {
	b.nodes[name].stop()
	b.set(func() { b.nodes[name].engine = nil })
}

func (b *bed) cluster(self string) *Cluster {
	if len(b.names) == 1 {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	c := &Cluster{ID: 1, Name: "office", Ready: !b.nodes[self].cut, Leader: b.leader, Epoch: uint64(len(b.failovers)), Failovers: b.failovers}
	for _, name := range b.names {
		n := b.nodes[name]
		m := Member{Name: name, Alerts: true, Heard: name == self || n.lingers || n.engine != nil && !n.cut}
		if !slices.ContainsFunc(b.failovers, func(f Failover) bool { return f.From == name }) {
			m.VMs = 1
		}
		c.Members = append(c.Members, m)
	}
	return c
}

func (b *bed) deliver(from string, r bundle.Receiver, m v1.AlertMessage) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.broken[r.Name] {
		return errUnreachable
	}
	if r.Heartbeat != "" {
		b.got[r.Name] = append(b.got[r.Name], from)
	}
	for _, e := range m.Events {
		b.got[r.Name] = append(b.got[r.Name], fmt.Sprint(e.Event, " ", e.Kind, " ", e.Object))
	}
	b.senders, b.dropped = append(b.senders, from), b.dropped || m.Dropped
	return nil
}

// take returns what a receiver has got since the last call.
func (b *bed) take(receiver string) (got []string) {
	b.set(func() { got, b.got[receiver] = b.got[receiver], nil })
	return got
}

// expect waits for a time, in which the receiver ops must get just these events.
func (b *bed) expect(d time.Duration, want ...string) {
	b.Helper()
	time.Sleep(d)
	require.ElementsMatch(b, want, b.take("ops"))
}

func (b *bed) findVM(name string) (found vmid.Ref, ok bool) {
	b.set(func() {
		for _, vm := range b.vms {
			if vm.Name == name || vm.Selector() == name {
				found, ok = vm, true
			}
		}
	})
	return found, ok
}
