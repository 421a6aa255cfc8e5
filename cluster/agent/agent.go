package agent

import (
	"context"
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
	"ringo/cluster/agent/journal"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/internal/wait"
)

// Config holds the dependencies of an Agent.
type Config struct {
	Core    core.Options // without Boot and Rand
	Journal *journal.Journal
	// Enlarge lets the journal grow with the state; nil if it cannot.
	Enlarge journal.Enlarge
	Host    Host
	// Send queues a message for another node and does not block. Incoming messages go to Receive.
	Send func(*core.Message)
	// Record swaps the tie-break record on the quorum disk and returns the resulting record; nil if
	// there is no quorum disk.
	Record func(*core.Swap) (core.Record, error)
	Notice func(core.Notice)
	// Changed, unless it is nil, is called whenever Watch fires. It must not block.
	Changed func()
	Site    string // where this node stands; may be empty
	// MayGoBack reports whether the node's next boot may take an earlier release; nil if it never does.
	MayGoBack func() bool
	// Drift is the fraction by which the clock of leases runs faster than Go's. Simulations set
	// it, in which all nodes share Go's clock.
	Drift float64
}

// tickInterval is the period of core.Core.Tick.
const tickInterval = 100 * time.Millisecond

// ErrStopped says that the agent has stopped.
var ErrStopped = errcode.Unavailable.New("this node takes no part in the cluster", "the node's log says why")

// Agent runs the core of one node. Any goroutine may use it.
type Agent struct {
	boot   uint64
	c      Config
	start  time.Time
	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup

	inputs  chan func(core.Time)
	writer  writer
	storage storageLog
	changed wait.Signal

	hadLease atomic.Bool

	// The remaining fields belong to the goroutine that owns the core.
	core       *core.Core
	waiters    map[uint64]chan<- error
	vms        map[string]*vmQueue
	notified   watched // when changed last fired
	voters     voters  // of the last view
	describing uint64  // the request that announces this node's features, while it has no result
}

// New makes an agent from the content of its journal. Until Start, it calls neither the host nor Send, and requests
// to it wait.
func New(c Config) *Agent {
	a := &Agent{
		c: c, start: time.Now(), inputs: make(chan func(core.Time), 256),
		waiters: map[uint64]chan<- error{}, vms: map[string]*vmQueue{},
	}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	var seed [24]byte
	_, _ = crand.Read(seed[:]) // it never fails
	o := c.Core
	o.Boot = binary.LittleEndian.Uint64(seed[:]) | 1
	o.Rand = rand.New(rand.NewPCG(binary.LittleEndian.Uint64(seed[8:]), binary.LittleEndian.Uint64(seed[16:])))
	o.LogSize = c.Journal.Size()
	a.boot = o.Boot
	a.writer.init(a)
	a.storage.init(a, o.Boot)
	stored := *c.Journal.Stored()
	a.core = core.New(a.now(), o, &stored)
	return a
}

// Start lets the agent take part in its cluster.
func (a *Agent) Start() {
	a.work.Go(a.writer.run)
	a.work.Go(a.run)
}

// Close stops the agent. The VMs stop when the lease expires.
func (a *Agent) Close() {
	a.cancel()
	a.work.Wait()
}

// now is the core's time. It does not jump when the wall clock is set.
func (a *Agent) now() core.Time {
	since := time.Since(a.start)
	return time.Hour + since + time.Duration(float64(since)*a.c.Drift)
}

// goTime is the moment at which now returns t.
func (a *Agent) goTime(t core.Time) time.Time {
	since := t - time.Hour
	return a.start.Add(since - time.Duration(float64(since)*a.c.Drift/(1+a.c.Drift)))
}

// post queues a function for the goroutine that owns the core.
func (a *Agent) post(do func(core.Time)) error {
	select {
	case a.inputs <- do:
		return nil
	case <-a.ctx.Done():
		return ErrStopped
	}
}

// Receive handles a message. The caller has authenticated m.From.
func (a *Agent) Receive(m *core.Message) {
	_ = a.post(func(now core.Time) { a.core.Receive(now, m) })
}

// Boot identifies this start of the member.
func (a *Agent) Boot() uint64 { return a.boot }

// Propose submits a change and waits until it is applied.
func (a *Agent) Propose(ctx context.Context, change state.Change) error {
	return a.await(ctx, func(now core.Time) (uint64, error) { return a.core.Propose(now, change) })
}

// CatchUp waits until this node has applied every change that was committed before the call.
func (a *Agent) CatchUp(ctx context.Context) error {
	return a.await(ctx, func(now core.Time) (uint64, error) { return a.core.ReadIndex(now) })
}

// CommitMigration commits a live migration, or aborts it if to is this node
// (core.Core.CommitMigration). After an error nothing has changed, unless ctx has ended: then the
// outcome is unknown.
func (a *Agent) CommitMigration(ctx context.Context, vm string, epoch uint64, to string) error {
	return a.await(ctx, func(now core.Time) (uint64, error) { return a.core.CommitMigration(now, vm, epoch, to), nil })
}

func (a *Agent) await(ctx context.Context, f func(core.Time) (uint64, error)) error {
	answer := make(chan error, 1)
	var id uint64
	err := a.post(func(now core.Time) {
		var err error
		if id, err = f(now); err != nil {
			answer <- err
			return
		}
		a.waiters[id] = answer
	})
	if err != nil {
		return err
	}
	select {
	case err := <-answer:
		return err
	case <-a.ctx.Done():
		return ErrStopped
	case <-ctx.Done():
		_ = a.post(func(core.Time) {
			delete(a.waiters, id)
			a.core.Forget(id)
		})
		return fmt.Errorf("the cluster has not answered; it may still do it: %w", ctx.Err())
	}
}

// AskForAbsence returns when the leader has granted that this node restarts live; see core.Core.SetAbsence.
func (a *Agent) AskForAbsence(ctx context.Context) error {
	const poll = 10 * time.Millisecond
	if err := a.post(func(now core.Time) { a.core.SetAbsence(now, true) }); err != nil {
		return err
	}
	for {
		granted, err := Read(a, func(View) bool { return a.core.MayBeAbsent() })
		if granted || err != nil {
			return err
		}
		if !wait.Sleep(ctx, poll) {
			return ctx.Err()
		}
	}
}

// CancelAbsence lets the leader count this node as lost after a lease again.
func (a *Agent) CancelAbsence() {
	_ = a.post(func(now core.Time) { a.core.SetAbsence(now, false) })
}

// HasHadLease reports whether this start has got a lease. It does not wait for the agent's goroutine.
func (a *Agent) HasHadLease() bool { return a.hadLease.Load() }

// Ended reports that a guest has powered off.
func (a *Agent) Ended(vm string, epoch uint64) {
	_ = a.post(func(now core.Time) { a.core.Ended(now, vm, epoch) })
}

// Refuse says that this node cannot run a VM, and why.
func (a *Agent) Refuse(vm string, epoch uint64, why string) {
	_ = a.post(func(now core.Time) { a.core.Refuse(now, vm, epoch, why) })
}

// run is the goroutine that owns the core.
func (a *Agent) run() {
	defer func() {
		if p := recover(); p != nil {
			a.c.Notice(core.Notice{Kind: core.Halted, Node: a.c.Core.Name, Text: fmt.Sprintf("takes no part in the cluster any more: %v\n%s", p, debug.Stack())})
		}
		a.cancel()
	}()
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	var last core.Time
	next := func() core.Time { // a lease request is known by its time, so no two inputs have the same
		last = max(a.now(), last+1)
		return last
	}
	for {
		select {
		case do := <-a.inputs:
			do(next())
		case <-tick.C:
			a.core.Tick(next())
			a.describe(last)
		case <-a.ctx.Done():
			return
		}
		a.dispatch()
	}
}

// dispatch carries out the core's output.
func (a *Agent) dispatch() {
	out := a.core.Take()
	if a.core.Leased() {
		a.hadLease.Store(true)
	}
	a.storage.publish() // before a command or a result lets anybody look
	a.notify()
	if len(out.Writes) > 0 {
		a.writer.enqueue(out.Writes, a.core.Room().Used)
	}
	for _, c := range out.Commands {
		a.command(c)
	}
	for _, m := range out.Messages {
		a.c.Send(m)
	}
	for _, d := range out.Done {
		if d.Request == a.describing {
			a.describing = 0
		}
		if answer := a.waiters[d.Request]; answer != nil {
			delete(a.waiters, d.Request)
			answer <- d.Err
		}
	}
	for _, n := range out.Notices {
		a.c.Notice(n)
	}
	if s := out.Record; s != nil {
		a.work.Go(func() { a.swapRecord(s) })
	}
	if x := out.Compaction; x != nil {
		a.work.Go(func() {
			encoded := x.State.Encode()
			_ = a.post(func(now core.Time) { a.core.Compacted(now, x, encoded) })
		})
	}
}

// describe announces this node's features, site and log, unless the cluster knows them. A snapshot from
// a member of an earlier version lacks them.
func (a *Agent) describe(now core.Time) {
	m := a.core.Registered()
	if m == nil || a.describing != 0 {
		return
	}
	features := state.Features()
	if a.c.MayGoBack != nil && a.c.MayGoBack() {
		features = slices.DeleteFunc(features, func(f string) bool { return f == state.FeatureDefaultImage })
	}
	d := state.Describe{Name: m.Name, Boot: m.Boot, Site: a.c.Site, Features: features, LogSize: a.core.LogSize()}
	if m.Site != d.Site || m.LogSize != d.LogSize || !slices.Equal(m.Features, d.Features) {
		a.describing, _ = a.core.Propose(now, state.Change{Describe: &d})
	}
}

func (a *Agent) swapRecord(s *core.Swap) {
	var r core.Record
	err := errors.New("no disk")
	if a.c.Record != nil {
		r, err = a.c.Record(s)
	}
	_ = a.post(func(now core.Time) { a.core.Recorded(now, r, err == nil) })
}
