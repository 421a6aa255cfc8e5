package pooltest

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"ringo/storage/catalog"
)

// ErrEarlierStart refuses the proposal of a node that has restarted since.
var ErrEarlierStart = errors.New("it was proposed by an earlier start of the node")

// Fate is what becomes of a proposal. The zero Fate applies it at once.
type Fate struct {
	Delay time.Duration // until it is applied, even if its proposer has given up by then
	Lost  bool
	Again time.Duration // after which it is applied a second time; 0: never
}

// Log is the ordered log of a cluster. Each start of a node has its own View of it.
type Log struct {
	mu      sync.Mutex // protects the fields below, and the fields of each view
	state   *catalog.State
	latest  entry
	views   map[string]*View
	waiting []*proposal // for a quorum, or for their nodes' links
	stalled bool
	cut     map[string]bool
	lag     map[string]time.Duration
	fate    func(*catalog.Change) Fate
	observe func(*catalog.State, *catalog.Change)
}

// entry is the state after so many entries.
type entry struct {
	index uint64
	state *catalog.State
}

type proposal struct {
	view  *View
	text  []byte
	index uint64 // of its first entry; 0 before that
	err   error
}

// NewLog returns a log without entries.
func NewLog() *Log {
	return &Log{
		state: catalog.New(), latest: entry{state: catalog.New()},
		views: map[string]*View{}, cut: map[string]bool{}, lag: map[string]time.Duration{},
	}
}

// State returns the state after the last entry, which nodes may not have yet.
func (l *Log) State() *catalog.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.latest.state
}

// change runs f under the lock, and then applies the proposals that need not wait any more.
func (l *Log) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	l.waiting = slices.DeleteFunc(l.waiting, func(p *proposal) bool {
		if l.stalled || l.cut[p.view.node] {
			return false
		}
		l.apply(p)
		return true
	})
}

// SetFate has f decide about each proposal. It is called with the log locked, and may be nil.
func (l *Log) SetFate(f func(*catalog.Change) Fate) { l.change(func() { l.fate = f }) }

// Observe calls f after each entry that has taken effect, with the log locked. The change is nil for
// an event of the cluster.
func (l *Log) Observe(f func(*catalog.State, *catalog.Change)) { l.change(func() { l.observe = f }) }

// SetQuorum stops the log for proposals, or lets it go on. They wait meanwhile.
func (l *Log) SetQuorum(has bool) { l.change(func() { l.stalled = !has }) }

// SetLag sets how long an entry takes to reach a node.
func (l *Log) SetLag(node string, lag time.Duration) { l.change(func() { l.lag[node] = lag }) }

// SetCut cuts a node off from the log, or ends that. Its proposals wait meanwhile.
func (l *Log) SetCut(node string, cut bool) {
	l.change(func() {
		l.cut[node] = cut
		if v := l.views[node]; v != nil {
			v.send(l.latest)
		}
	})
}

// MoveVMs is the entry that gives HA VMs to other nodes: drained for a live migration.
func (l *Log) MoveVMs(to map[string]string, drained bool) {
	l.event(func() { l.state.MoveVMs(to, drained) })
}

// Lose is the entry that follows the expiry of a node's lease.
func (l *Log) Lose(node string) { l.event(func() { l.state.Lose(node) }) }

// Reset is the entry that removes a node. Enter includes it.
func (l *Log) Reset(node string) { l.event(func() { l.state.Reset(node) }) }

// Complete lists a new NVRAM volume, as the entry does that gives it to its VM.
func (l *Log) Complete(id catalog.ID) { l.event(func() { l.state.Complete(id) }) }

// Enter records that a node has started. It returns the node's view, and ends the view from its previous start.
func (l *Log) Enter(node string) *View {
	v := &View{log: l, node: node, boot: 1, newer: make(chan struct{})}
	l.event(func() {
		if last := l.views[node]; last != nil {
			v.boot = last.boot + 1
		}
		l.views[node] = v
		l.state.Reset(node)
		v.entry = entry{l.latest.index + 1, l.state.Snapshot()}
	})
	return v
}

func (l *Log) event(f func()) {
	l.change(func() {
		f()
		l.publish(nil, nil)
	})
}

func (l *Log) apply(p *proposal) {
	c := new(catalog.Change)
	err := json.Unmarshal(p.text, c)
	if l.views[p.view.node] != p.view {
		err = ErrEarlierStart
	} else if err == nil {
		err = l.state.Apply(c)
	}
	if p.index == 0 {
		p.index, p.err = l.latest.index+1, err
	}
	l.publish(c, err)
}

func (l *Log) publish(c *catalog.Change, err error) {
	l.latest.index++
	if err == nil {
		l.latest.state = l.state.Snapshot()
	}
	if l.observe != nil && err == nil {
		l.observe(l.latest.state, c)
	}
	for _, v := range l.views {
		v.send(l.latest)
	}
}

// View is the log as one start of a node has it. It implements catalog.Log.
type View struct {
	log   *Log
	node  string
	boot  uint64
	entry entry
	newer chan struct{}
	ended bool
}

// send lets an entry reach the node. The log is locked.
func (v *View) send(e entry) {
	l := v.log
	arrive := func() {
		if e.index > v.entry.index && !v.ended && !l.cut[v.node] {
			close(v.newer)
			v.entry, v.newer = e, make(chan struct{})
		}
	}
	if lag := l.lag[v.node]; lag > 0 {
		time.AfterFunc(lag, func() { l.change(arrive) })
	} else {
		arrive()
	}
}

// End has the node hear and propose nothing more. What it has proposed may still be applied.
func (v *View) End() { v.log.change(func() { v.ended = true }) }

// State implements catalog.Log.
func (v *View) State() (*catalog.State, <-chan struct{}) {
	v.log.mu.Lock()
	defer v.log.mu.Unlock()
	return v.entry.state, v.newer
}

// Propose implements catalog.Log.
func (v *View) Propose(ctx context.Context, c *catalog.Change) error {
	signed := *c
	signed.From, signed.Boot = v.node, v.boot
	text, err := json.Marshal(&signed)
	if err != nil || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	l, p := v.log, &proposal{view: v, text: text}
	l.change(func() { l.submit(p, &signed) })
	for {
		l.mu.Lock()
		done, err, newer := p.index != 0 && p.index <= v.entry.index, p.err, v.newer
		l.mu.Unlock()
		if done {
			return err
		}
		select {
		case <-newer:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// submit sends a proposal on its way. The log is locked.
func (l *Log) submit(p *proposal, c *catalog.Change) {
	var fate Fate
	if l.fate != nil {
		fate = l.fate(c)
	}
	if fate.Lost || p.view.ended {
		return
	}
	arrive := func() { l.waiting = append(l.waiting, p) }
	if fate.Again > 0 {
		time.AfterFunc(fate.Delay+fate.Again, func() { l.change(arrive) })
	}
	if fate.Delay > 0 {
		time.AfterFunc(fate.Delay, func() { l.change(arrive) })
	} else {
		arrive()
	}
}
