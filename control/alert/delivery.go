package alert

import (
	"cmp"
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
	// messageInterval is the minimum time between two messages to a receiver. It does not apply between the parts
	// of one batch.
	messageInterval = 30 * time.Second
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

	// limit caps the events per message for the rest of the current batch; 0 means no cap. Only the delivery in
	// progress uses it.
	limit int
}

func (o *outlet) fails() bool { return o.failures > 1 }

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
		case e.allFail(receivers): // withhold the heartbeat: its monitor is the last way to alert anybody
			o.failures, o.err = 0, errWithheld
		case !time.Now().Before(o.next):
			work = func() {
				began := time.Now()
				e.recordAttempt(ctx, o, e.cfg.Send(ctx, r, v1.AlertMessage{}), began, r.Every-interval/2)
			}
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

// plan returns the next step for a receiver, or nil. It is called with mu.
func (e *Engine) plan(ctx context.Context, o *outlet, queues []queue) func() {
	r := o.receiver
	var oldest func()
	var since time.Time
	for _, q := range queues {
		at, known := e.store.cursor(q.name, r.Name)
		if !known {
			return func() { e.store.setCursor(ctx, q.name, r.Name, q.newCursor()) }
		}
		switch b := q.batch(at, r); {
		case len(b.events) == 0 && b.end.Seq != at.Seq:
			return func() { e.store.setCursor(ctx, q.name, r.Name, b.end) }
		case len(b.events) > 0 && (oldest == nil || b.events[0].Time.Before(since)):
			a := attempt{receiver: r, source: q.source, dropped: at.Seq < q.Dropped, failures: o.failures}
			since, oldest = b.events[0].Time, func() { e.send(ctx, o, q, b, a) }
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

// send delivers a batch, or as much of its beginning as the receiver accepts, and advances the receiver's cursor.
func (e *Engine) send(ctx context.Context, o *outlet, q queue, b batch, a attempt) {
	most := cmp.Or(o.limit, len(b.events))
	if o.receiver.PerEvent() {
		most = 1
	}
	began, pause := time.Now(), messageInterval
	n, err := e.deliver(ctx, a, b.events[:min(most, len(b.events))])
	o.limit = 0
	if accepted(err) && n < len(b.events) {
		o.limit, pause = n, 0
	}
	e.recordAttempt(ctx, o, err, began, pause)
	if accepted(err) {
		e.store.setCursor(ctx, q.name, o.receiver.Name, b.cursorAfter(n))
	}
}

// recordAttempt records the result of a delivery attempt, and schedules the next one.
// After a success, the next is due at began plus pause. After a failure, the
// delay doubles each time.
func (e *Engine) recordAttempt(ctx context.Context, o *outlet, err error, began time.Time, pause time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil && o.err == nil && ctx.Err() == nil {
		e.cfg.Warnf("alerts: receiver %s: %v", o.receiver.Name, err)
	}
	o.err = err
	if accepted(err) {
		o.failures, o.next = 0, began.Add(pause)
		return
	}
	retry := min(firstRetry<<min(o.failures, 5), lastRetry)
	if o.receiver.Heartbeat != "" {
		retry = min(retry, pause)
	}
	o.failures, o.next = o.failures+1, time.Now().Add(retry)
}

var errWithheld = errors.New("the heartbeat is withheld, since all other receivers fail")

// allFail reports whether every receiver of alerts is failing, and there is at least one. Heartbeat receivers do
// not count. The caller holds e.mu.
func (e *Engine) allFail(receivers []bundle.Receiver) (yes bool) {
	for _, r := range receivers {
		if r.Heartbeat != "" {
			continue
		}
		if o := e.outlets[r.Name]; o == nil || !o.fails() {
			return false
		}
		yes = true
	}
	return yes
}

// Problems lists the receivers to which this node fails to deliver.
func (e *Engine) Problems() (all []health.Problem) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(e.outlets)) {
		if o := e.outlets[name]; o.fails() || errors.Is(o.err, notify.ErrPartly) {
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
