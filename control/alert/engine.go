package alert

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/replicated"
	"ringo/internal/locked"
	"ringo/internal/panics"
	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/internal/wait"
	"ringo/node/health"
)

const (
	interval = 5 * time.Second
	// handoverTime is how long a node waits after it has got a duty, so that it has what its predecessor wrote.
	handoverTime = 15 * time.Second
	// catchUpTime is how long a node that has started waits at most for the tables of another.
	catchUpTime = time.Minute
	// warmUpTime is how long a node takes after its start to find all its problems again.
	warmUpTime = 3 * time.Minute
	// returnTime is how long a node that has started after a shutdown of its cluster waits for the others.
	returnTime = 10 * time.Minute
)

// Config has the dependencies of an Engine.
type Config struct {
	Node   string
	Tables *replicated.Tables
	Level  func() release.Level
	// Cluster describes the node's cluster now; nil if it is in none.
	Cluster func() *Cluster
	// Problems returns this node's problems, and Ask fetches another member's.
	Problems func() []health.Problem
	Ask      func(ctx context.Context, m Member) (Report, error)
	// FindVM looks up a VM of the cluster by its name or its selector.
	FindVM func(name string) (vmid.Ref, bool)

	// Reporter may be nil.
	Reporter Reporter

	Receivers func() []bundle.Receiver
	Send      func(context.Context, bundle.Receiver, v1.AlertMessage) error
	// Warnf logs, and Changed is called after a change of the alerts.
	Warnf   func(format string, args ...any)
	Changed func()
}

// Engine is a node's part in alerting. Any goroutine may use it.
type Engine struct {
	cfg      Config
	store    *store
	Silences Silences

	acknowledgements replicated.Table

	// Only Run uses these, and makes them anew.
	started     time.Time
	own, shared *tracker
	duties      map[string]time.Time // since when this node has had each
	running     *panics.Group

	mu      sync.Mutex
	outlets map[string]*outlet // by the names of receivers
}

// New starts no goroutine.
func New(c Config) *Engine {
	return &Engine{
		cfg: c, store: newStore(c.Tables.Table("alert").Reserved()),
		Silences: Silences{c.Tables.Table("silence"), c.FindVM}, acknowledgements: c.Tables.Table("acknowledgement"),
	}
}

// Run raises, clears and delivers alerts until ctx ends.
func (e *Engine) Run(ctx context.Context) { panics.WithGroup(ctx, e.run) }

func (e *Engine) run(ctx context.Context, running *panics.Group) {
	e.started, e.running = time.Now(), running
	e.own, e.shared = newTracker(), nil
	e.duties = map[string]time.Time{}
	locked.Do(&e.mu, func() { e.outlets = map[string]*outlet{} })
	for wait.Sleep(ctx, interval) {
		if !e.cfg.Tables.Current() && time.Since(e.started) < catchUpTime {
			continue
		}
		c, problems := e.cfg.Cluster(), e.cfg.Problems()
		e.trackOwn(ctx, c, problems)
		if e.hasDuty("coordinator", c.chooses(e.cfg.Node, func(string) bool { return true })) {
			e.coordinate(ctx, c, problems)
		} else {
			e.shared = nil
		}
		if c == nil {
			e.Silences.expire()
			e.expireAcknowledgements()
		}
		e.dispatch(ctx, e.cfg.Cluster()) // the lease may have ended meanwhile
	}
}

// hasDuty notes whether this node is chosen for something, and reports whether it has been for handoverTime.
func (e *Engine) hasDuty(duty string, chosen bool) bool {
	if !chosen {
		delete(e.duties, duty)
		return false
	}
	if e.duties[duty].IsZero() {
		e.duties[duty] = time.Now()
	}
	return time.Since(e.duties[duty]) >= handoverTime
}

// quiet reports whether the cluster is shutting down or starting again in order, so that most problems mean nothing.
func (e *Engine) quiet(c *Cluster) bool {
	return c != nil && (c.Stopping || c.ShutDown && time.Since(e.started) < returnTime)
}

// delayOf is how long a problem must last, or never.
func delayOf(p health.Problem, quiet bool) time.Duration {
	switch {
	case p.Kind == health.Shutdown || p.Kind == health.UPS && p.Severity == health.Critical:
		return 0
	case quiet:
		return never
	}
	return raiseDelay
}

// trackOwn keeps the node's own ledger. A member raises alerts in it only while it is not ready, and leaves
// the cluster's objects to the side that has quorum.
func (e *Engine) trackOwn(ctx context.Context, c *Cluster, problems []health.Problem) {
	name, quiet := nodeLedger(e.cfg.Node), e.quiet(c)
	last, _ := e.store.ledger(name)
	r := round{now: time.Now(), found: findings{}, silenced: e.Silences.matcher(), node: e.cfg.Node, doubt: func(v1.Alert) time.Duration {
		if quiet || time.Since(e.started) < warmUpTime {
			return never
		}
		return 0
	}}
	r.acknowledged = e.isAcknowledged
	for _, p := range problems {
		delay := delayOf(p, quiet)
		r.found.add(e.cfg.Node, p, delay, delay == never || c != nil && (c.Ready || p.Cluster))
	}
	size := singleLedgerBytes
	if c != nil {
		size = memberLedgerBytes
		for name := range e.store.table.All() { // a node that cannot read its log does not know the cluster's ID
			if strings.HasPrefix(name, "cluster:") && !strings.Contains(name, "/") && (c.ID == 0 || name == clusterLedger(c.ID)) {
				e.holdOpen(r.found, name)
			}
		}
	}
	next := last.clone()
	next.Receivers = nil
	for _, x := range e.cfg.Receivers() {
		next.Receivers = append(next.Receivers, x.Name)
	}
	noticed := e.recordNotices(next, r, false)
	if e.own.step(next, r) || noticed || !slices.Equal(next.Receivers, last.Receivers) {
		e.store.setLedger(ctx, name, next, size, last.Last)
		e.cfg.Changed()
	}
	e.store.prune(func(entry string) bool {
		receiver, ours := strings.CutPrefix(entry, name+"/")
		return !ours || slices.Contains(next.Receivers, receiver)
	})
}

// holdOpen keeps the findings from being raised that another ledger has open.
func (e *Engine) holdOpen(found findings, name string) {
	l, _ := e.store.ledger(name)
	for _, a := range l.Open {
		if f := found[keyOf(a.Alert)]; f != nil {
			f.held = true
		}
	}
}
