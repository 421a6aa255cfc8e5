package alert

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/alert/notify"
	"ringo/node/health"
)

const (
	// messageInterval is the least time between two messages to a receiver, and maxBatch the most events in one.
	messageInterval = 30 * time.Second
	maxBatch        = 200
	// firstRetry doubles with each failure, up to lastRetry.
	firstRetry = 10 * time.Second
	lastRetry  = 5 * time.Minute
)

// outlet is this node's state of a receiver. The Engine's mutex guards it.
type outlet struct {
	receiver bundle.Receiver
	busy     bool
	next     time.Time // of the next attempt
	failures int       // in a row
	err      error     // of the last attempt
}

// queue is a ledger whose events this node delivers.
type queue struct {
	name, source string
	*ledger
}

// dispatch starts a delivery to each receiver that has none under way, and needs one.
func (e *Engine) dispatch(ctx context.Context, c *Cluster) {
	receivers := e.cfg.Receivers()
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.outlets, func(name string, o *outlet) bool {
		gone := !o.busy && !slices.ContainsFunc(receivers, func(r bundle.Receiver) bool { return r.Name == name })
		if gone {
			delete(e.duties, "receiver "+name)
		}
		return gone
	})
	for _, r := range receivers {
		o := e.outlets[r.Name]
		if o == nil || !o.busy && !reflect.DeepEqual(o.receiver, r) {
			o = &outlet{receiver: r}
			e.outlets[r.Name] = o
		}
		chosen := c.chooses(e.cfg.Node, func(node string) bool { return e.nodeHas(node, r.Name) })
		queues := []queue{e.queue(nodeLedger(e.cfg.Node), e.cfg.Node)}
		if e.hasDuty("receiver "+r.Name, chosen) {
			queues = append(queues, e.queue(clusterLedger(c.ID), c.Name))
		}
		var work func()
		switch {
		case o.busy:
			continue
		case r.Heartbeat == "":
			work = e.plan(ctx, o, queues)
		case c != nil && !chosen:
			*o = outlet{receiver: r}
		case !time.Now().Before(o.next):
			work = func() { e.send(ctx, o, v1.AlertMessage{}, r.Every-interval/2) }
		}
		if work != nil {
			o.busy = true
			e.running.Go(func() {
				work()
				e.mu.Lock()
				defer e.mu.Unlock()
				o.busy = false
			})
		}
	}
}

func (e *Engine) queue(name, source string) queue {
	l, _ := e.store.ledger(name)
	return queue{name, source, l}
}

// plan returns the next step for a receiver, or nil. It is called with mu.
func (e *Engine) plan(ctx context.Context, o *outlet, queues []queue) func() {
	r := o.receiver
	var oldest func()
	var since time.Time
	for _, q := range queues {
		at, known := e.store.cursor(q.name, r.Name)
		if !known {
			return func() { e.store.setCursor(ctx, q.name, r.Name, cursor{Seq: q.Last, New: true}) }
		}
		events, next := q.batch(at, r)
		switch {
		case len(events) == 0 && next.Seq != at.Seq:
			return func() { e.store.setCursor(ctx, q.name, r.Name, next) }
		case len(events) > 0 && (oldest == nil || events[0].Time.Before(since)):
			since, oldest = events[0].Time, func() {
				if e.send(ctx, o, notify.NewMessage(q.source, events, at.Seq < q.Dropped), messageInterval) {
					e.store.setCursor(ctx, q.name, r.Name, next)
				}
			}
		}
	}
	if oldest == nil && !errors.Is(o.err, notify.ErrPartly) { // another node has taken the queue over
		o.failures, o.err = 0, nil
	}
	if time.Now().Before(o.next) {
		return nil
	}
	return oldest
}

// batch returns the next events for a receiver, and its cursor after them. They begin with the open alerts
// that it has not got, because it is new or their events were dropped.
func (l *ledger) batch(at cursor, r bundle.Receiver) (events []v1.AlertEvent, next cursor) {
	wants := func(severity string) bool { return severity == critical || severity != "" && r.Severity != critical }
	for _, a := range l.Open {
		if missed := a.Seq > at.Seq && a.Seq <= l.Dropped; (missed || at.New && a.Seq <= at.Seq) && wants(a.Told) {
			events = append(events, v1.AlertEvent{Alert: a.Alert, Event: v1.AlertRaised, Time: a.Since})
		}
	}
	next.Seq = max(at.Seq, l.Dropped)
	for _, e := range l.Events {
		if e.Seq <= at.Seq || len(events) >= maxBatch {
			continue
		}
		if next.Seq = e.Seq; !e.Silenced && wants(e.Severity) {
			if e.Event == v1.AlertEscalated && r.Severity == critical { // it did not get the warning
				e.Event = v1.AlertRaised
			}
			events = append(events, e.AlertEvent)
		}
	}
	return events, next
}

// send makes one attempt, and reports whether the message is done with. pause follows a success.
func (e *Engine) send(ctx context.Context, o *outlet, m v1.AlertMessage, pause time.Duration) bool {
	began := time.Now()
	err := e.cfg.Send(ctx, o.receiver, m)
	done := err == nil || errors.Is(err, notify.ErrPartly)
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil && o.err == nil && ctx.Err() == nil {
		e.cfg.Warnf("alerts: receiver %s: %v", o.receiver.Name, err)
	}
	if o.err = err; done {
		o.failures, o.next = 0, began.Add(pause)
		return true
	}
	retry := min(firstRetry<<min(o.failures, 5), lastRetry)
	if o.receiver.Heartbeat != "" {
		retry = min(retry, pause)
	}
	o.failures, o.next = o.failures+1, time.Now().Add(retry)
	return false
}

// Problems lists the receivers to which this node fails to deliver.
func (e *Engine) Problems() (all []health.Problem) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(e.outlets)) {
		if o := e.outlets[name]; o.failures > 1 || errors.Is(o.err, notify.ErrPartly) {
			all = append(all, health.Warningf(health.Receiver, "receiver "+name, "the receiver %s of alerts fails: %v", name, o.err).OfCluster())
		}
	}
	return all
}

// Test sends a message to a receiver now. If that works, a queue that waits for a retry goes on.
func (e *Engine) Test(ctx context.Context, r bundle.Receiver, user string) error {
	a := v1.Alert{Kind: "test", Object: "receiver " + r.Name, Node: e.cfg.Node, Severity: string(health.Warning), Since: stamp(time.Now())}
	a.Text = notify.Line(user+" is testing this receiver; nothing is wrong", maxText)
	test := new(ledger).record(v1.AlertOccurred, a, time.Now()).AlertEvent
	err := e.cfg.Send(ctx, r, notify.NewMessage(e.cfg.Node, []v1.AlertEvent{test}, false))
	e.mu.Lock()
	defer e.mu.Unlock()
	if o := e.outlets[r.Name]; err == nil && o != nil && o.err != nil {
		o.next, o.failures, o.err = time.Time{}, 0, nil
	}
	return err
}
