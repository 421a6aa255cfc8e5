package agent

import (
	"context"
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"ringo/cluster/agent/journal"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// Config is what an agent works with.
type Config struct {
	Core    core.Options // without Boot and Rand
	Journal *journal.Journal
	Host    Host
	// Send takes messages for other nodes and does not wait; what comes from them goes
	// to Receive.
	Send func(*core.Message)
	// Record changes the record that breaks the tie of two nodes, and gives what is there
	// then; nil if there is no disk for it.
	Record func(*core.Swap) (core.Record, error)
	Notice func(core.Notice)
	// Drift is the fraction by which the clock of leases runs faster than Go's. Simulations set
	// it, in which all nodes share Go's clock.
	Drift float64
}

// beat is the agent's clock.
const beat = 100 * time.Millisecond

// ErrEnded says that the agent takes no part in the cluster any more.
var ErrEnded = errors.New("this node takes no part in the cluster")

// Agent is a node's part in a cluster. Any goroutine may use it.
type Agent struct {
	c     Config
	start time.Time
	life  context.Context
	end   context.CancelFunc
	work  sync.WaitGroup

	inputs   chan func(core.Time)
	logFails atomic.Bool

	mu      sync.Mutex
	writes  []*core.Write // that the disk has not begun
	toWrite chan struct{} // says that there are some

	// What follows belongs to the goroutine that has the core.
	core  *core.Core
	asked map[uint64]chan<- error
	vms   map[string]*guest
}

// New starts an agent with what its journal has.
func New(c Config) *Agent {
	a := &Agent{
		c: c, start: time.Now(), inputs: make(chan func(core.Time), 256), toWrite: make(chan struct{}, 1),
		asked: map[uint64]chan<- error{}, vms: map[string]*guest{},
	}
	a.life, a.end = context.WithCancel(context.Background())
	var seed [24]byte
	_, _ = crand.Read(seed[:]) // it never fails
	o := c.Core
	o.Boot = binary.LittleEndian.Uint64(seed[:]) | 1
	o.Rand = rand.New(rand.NewPCG(binary.LittleEndian.Uint64(seed[8:]), binary.LittleEndian.Uint64(seed[16:])))
	stored := *c.Journal.Stored()
	a.core = core.New(a.now(), o, &stored)
	a.work.Go(a.store)
	a.work.Go(a.run)
	return a
}

// Close ends the agent. VMs stop when their time is over.
func (a *Agent) Close() {
	a.end()
	a.work.Wait()
}

// now is the core's time. It does not jump when the wall clock is set.
func (a *Agent) now() core.Time {
	since := time.Since(a.start)
	return time.Hour + since + time.Duration(float64(since)*a.c.Drift)
}

// time is the moment at which now returns t.
func (a *Agent) time(t core.Time) time.Time {
	since := t - time.Hour
	return a.start.Add(since - time.Duration(float64(since)*a.c.Drift/(1+a.c.Drift)))
}

// in hands something to the core.
func (a *Agent) in(do func(core.Time)) error {
	select {
	case a.inputs <- do:
		return nil
	case <-a.life.Done():
		return ErrEnded
	}
}

// Receive takes a message. The caller has made sure that it is from the node it names.
func (a *Agent) Receive(m *core.Message) {
	_ = a.in(func(now core.Time) { a.core.Receive(now, m) })
}

// View is what a node knows of its cluster.
type View struct {
	*state.State // nil if it does not know anything yet
	Leader       string
	Voters       []string
	Leased       bool // this node may run VMs now
	// Disarmed says that the node is one of a pair with a quorum disk, by which neither
	// could go on alone now.
	Disarmed bool
}

// View calls a function with what this node knows now. The function must not keep or
// change it.
func (a *Agent) View(f func(View)) error {
	done := make(chan struct{})
	if err := a.in(func(core.Time) { defer close(done); f(a.view()) }); err != nil {
		return err
	}
	select {
	case <-done:
		return nil
	case <-a.life.Done():
		return ErrEnded
	}
}

func (a *Agent) view() View {
	v := View{State: a.core.State(), Leader: a.core.Leader()}
	if v.State == nil {
		return v
	}
	ids, _ := a.core.Voters()
	v.Leased, v.Disarmed = a.core.Leased(), a.core.Disarmed()
	for _, id := range ids {
		if m := v.Member(id); m != nil {
			v.Voters = append(v.Voters, m.Name)
		}
	}
	return v
}

// Do has a change made, and waits until it is decided.
func (a *Agent) Do(ctx context.Context, change state.Change) error {
	return a.ask(ctx, func(now core.Time) (uint64, error) { return a.core.Ask(now, change) })
}

// Commit is core.Core.Commit: a VM that stands still here goes on on another node, or
// here. An error says that nothing has changed, or that nobody knows if ctx has ended.
func (a *Agent) Commit(ctx context.Context, vm string, epoch uint64, to string) error {
	return a.ask(ctx, func(now core.Time) (uint64, error) { return a.core.Commit(now, vm, epoch, to), nil })
}

func (a *Agent) ask(ctx context.Context, f func(core.Time) (uint64, error)) error {
	answer := make(chan error, 1)
	var id uint64
	err := a.in(func(now core.Time) {
		var err error
		if id, err = f(now); err != nil {
			answer <- err
			return
		}
		a.asked[id] = answer
	})
	if err != nil {
		return err
	}
	select {
	case err := <-answer:
		return err
	case <-a.life.Done():
		return ErrEnded
	case <-ctx.Done():
		_ = a.in(func(core.Time) { delete(a.asked, id); a.core.Forget(id) })
		return fmt.Errorf("the cluster has not answered; it may still do it: %w", ctx.Err())
	}
}

// Ended says that a VM has turned itself off.
func (a *Agent) Ended(vm string, epoch uint64) {
	_ = a.in(func(now core.Time) { a.core.Ended(now, vm, epoch) })
}

// Refuse says that this node cannot run a VM, and why.
func (a *Agent) Refuse(vm string, epoch uint64, why string) {
	_ = a.in(func(now core.Time) { a.core.Refuse(now, vm, epoch, why) })
}

// run has the core.
func (a *Agent) run() {
	defer func() {
		if p := recover(); p != nil {
			a.c.Notice(core.Notice{Kind: core.Halted, Node: a.c.Core.Name, Text: fmt.Sprintf("takes no part in the cluster any more: %v\n%s", p, debug.Stack())})
		}
		a.end()
	}()
	tick := time.NewTicker(beat)
	defer tick.Stop()
	for {
		select {
		case do := <-a.inputs:
			do(a.now())
		case <-tick.C:
			a.core.Tick(a.now())
		case <-a.life.Done():
			return
		}
		a.carryOut()
	}
}

// carryOut does what the core wants.
func (a *Agent) carryOut() {
	out := a.core.Take()
	if len(out.Writes) > 0 {
		a.mu.Lock()
		a.writes = append(a.writes, out.Writes...)
		a.mu.Unlock()
		select {
		case a.toWrite <- struct{}{}:
		default:
		}
	}
	for _, c := range out.Commands {
		a.command(c)
	}
	for _, m := range out.Messages {
		a.c.Send(m)
	}
	for _, d := range out.Done {
		if answer := a.asked[d.Request]; answer != nil {
			delete(a.asked, d.Request)
			answer <- d.Err
		}
	}
	for _, n := range out.Notices {
		a.c.Notice(n)
	}
	if s := out.Record; s != nil {
		a.work.Go(func() { a.swap(s) })
	}
}

func (a *Agent) swap(s *core.Swap) {
	var r core.Record
	err := errors.New("no disk")
	if a.c.Record != nil {
		r, err = a.c.Record(s)
	}
	_ = a.in(func(now core.Time) { a.core.Recorded(now, r, err == nil) })
}

// store writes to the journal. What has come meanwhile is toWrite together.
func (a *Agent) store() {
	for {
		select {
		case <-a.toWrite:
		case <-a.life.Done():
			return
		}
		a.mu.Lock()
		batch := a.writes
		a.writes = nil
		a.mu.Unlock()
		if len(batch) == 0 {
			continue
		}
		if err := a.persist(batch); errors.Is(err, ErrEnded) {
			return
		} else if err != nil {
			a.c.Notice(core.Notice{Kind: core.Halted, Node: a.c.Core.Name, Text: fmt.Sprintf("takes no part in the cluster any more: %v", err)})
			a.end()
			return
		}
		_ = a.in(func(now core.Time) {
			for _, w := range batch {
				a.core.Written(now, w)
			}
		})
	}
}

// Pauses between two attempts to write the journal.
const (
	firstRetry = beat
	lastRetry  = 10 * time.Second
)

// persist writes a batch to the journal, and retries for as long as the disk fails. To
// the core that is a slow disk: it neither votes nor acknowledges meanwhile.
func (a *Agent) persist(batch []*core.Write) error {
	err := a.c.Journal.Append(batch...)
	if err == nil || errors.Is(err, journal.ErrFull) {
		return err
	}
	a.logFails.Store(true)
	defer a.logFails.Store(false)
	a.c.Notice(core.Notice{Kind: core.Suspect, Node: a.c.Core.Name, Text: fmt.Sprintf("cannot write the cluster's log, and keeps trying: %v", err)})
	for pause := firstRetry; err != nil && !errors.Is(err, journal.ErrFull); pause = min(2*pause, lastRetry) {
		select {
		case <-time.After(pause):
		case <-a.life.Done():
			return ErrEnded
		}
		err = a.c.Journal.Retry()
	}
	if err == nil {
		a.c.Notice(core.Notice{Kind: core.Back, Node: a.c.Core.Name, Text: "writes the cluster's log again"})
	}
	return err
}

// LogFails reports whether the disk refuses the journal's writes at the moment.
func (a *Agent) LogFails() bool { return a.logFails.Load() }
