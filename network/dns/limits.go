package dns

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Limits on queries, for each VM and in total. The last quarter of a total is kept for VMs that have no part in it.
var (
	// inFlight limits the queries that wait for an upstream server.
	inFlight = limit{ofVM: 32, inAll: 512}
	// queued limits those that wait for their turn.
	queued = limit{ofVM: 512, inAll: 2048}
)

const (
	connectionWeight = 8 // a TCP connection counts as so many queries
	// maxWait is how long a query may be queued. By then, its resolver has asked again.
	maxWait = 5 * time.Second
)

type limit struct{ ofVM, inAll int }

// tally counts queries against a limit.
type tally struct {
	byVM  map[string]int
	total int
}

// take counts n more queries of a VM, if the limit allows that.
func (t *tally) take(l limit, vm string, n int) bool {
	has := t.byVM[vm]
	if has+n > l.ofVM || t.total+n > l.inAll || has > 0 && t.total >= l.inAll-l.inAll/4 {
		return false
	}
	if t.byVM == nil {
		t.byVM = map[string]int{}
	}
	t.byVM[vm] += n
	t.total += n
	return true
}

func (t *tally) give(vm string, n int) {
	t.byVM[vm] -= n
	t.total -= n
	if t.byVM[vm] == 0 {
		delete(t.byVM, vm)
	}
}

// limits keeps one guest's queries from delaying the others'. The zero value is ready for use by any goroutine.
type limits struct {
	dropped atomic.Uint64

	mu               sync.Mutex
	inFlight, queued tally
	queue            []queuedQuery // the oldest first
}

type queuedQuery struct {
	vm    string
	since time.Time
	start func(done func())
}

// admitConnection charges a connection to a VM, until done is called. It returns nil if a limit is reached.
func (l *limits) admitConnection(vm string) (done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.inFlight.take(inFlight, vm, connectionWeight) {
		l.dropped.Add(1)
		return nil
	}
	return func() { l.finish(vm, connectionWeight) }
}

// schedule calls start when it is the turn of a VM's query, or drops the query. start must not block, and must see to it
// that done is called later, by another goroutine.
func (l *limits) schedule(vm string, start func(done func())) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := queuedQuery{vm, time.Now(), start}
	switch {
	case l.tryToStart(q):
	case l.queued.take(queued, vm, 1):
		l.queue = append(l.queue, q)
	default:
		l.dropped.Add(1)
	}
}

func (l *limits) tryToStart(q queuedQuery) bool {
	if !l.inFlight.take(inFlight, q.vm, 1) {
		return false
	}
	q.start(func() { l.finish(q.vm, 1) })
	return true
}

// finish ends a query or a connection, and starts the queries that have waited for its room.
func (l *limits) finish(vm string, weight int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inFlight.give(vm, weight)
	now := time.Now()
	l.queue = slices.DeleteFunc(l.queue, func(q queuedQuery) bool {
		if now.Sub(q.since) > maxWait {
			l.dropped.Add(1)
		} else if !l.tryToStart(q) {
			return false
		}
		l.queued.give(q.vm, 1)
		return true
	})
}
