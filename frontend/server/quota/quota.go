package quota

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/control/fault"
	"ringo/internal/locked"
	"ringo/memory/budget"
)

// Class is what a share is for. A request that holds one may wait only for a later one.
type Class int

// The classes.
const (
	Stream Class = iota // the buffers of a connection that stays: events, consoles, transfers
	Body                // a request's body that is longer than the buffers of its connection
	Small               // the work and the answer of an ordinary request
	Large               // of any other
)

const (
	// MaxWait is how long a request waits for room.
	MaxWait = 15 * time.Second
	// SlowClient is how long a share may wait for its client while other requests wait for room.
	SlowClient = 5 * time.Second
	// reviewInterval is how often a waiting request looks at slow clients and at the node's budget.
	reviewInterval = time.Second
)

// ErrBusy says that there was no room within MaxWait.
var ErrBusy = errcode.Unavailable.New("the node is busy with other requests, and has not begun this one; running VMs go on", "try again in a few seconds")

// Gate gives out shares. Any goroutine may use it.
type Gate struct {
	heap     *budget.Account
	capacity uint64 // of a lane; a share that is larger has the lane alone
	floor    uint64 // what a lane gets however short of memory the node is

	mu    sync.Mutex // guards the lanes and their shares
	lanes map[laneKey]*lane
}

type laneKey struct {
	role  string
	class Class
}

type lane struct {
	capacity, used uint64
	byUser         map[string]uint64 // of used
	held           map[*Share]bool
	waiting        []*Share // the oldest first
}

// Share is memory of one request.
type Share struct {
	gate    *Gate
	lane    *lane
	user    string
	bytes   uint64
	decided chan error
	since   time.Time // when it began to wait for its client
	abort   func()    // nil unless it does
}

// New makes a gate for a node with so much RAM for VMs.
func New(heap *budget.Account, ram uint64) *Gate {
	return &Gate{heap: heap, capacity: max(8<<20, ram/64), floor: max(2<<20, ram/2048), lanes: map[laneKey]*lane{}}
}

// Acquire waits for a share. It returns either ctx's error, or an error with
// the status 503.
func (g *Gate) Acquire(ctx context.Context, role, user string, class Class, bytes uint64) (*Share, error) {
	s := &Share{gate: g, user: user, bytes: bytes, decided: make(chan error, 1)}
	locked.Do(&g.mu, func() {
		s.lane = g.laneOf(laneKey{role, class})
		s.lane.waiting = append(s.lane.waiting, s)
	})
	for deadline := time.Now().Add(MaxWait); ; {
		s.update(func() {})
		select {
		case err := <-s.decided:
			if err != nil {
				return nil, err
			}
			return s, nil
		case <-ctx.Done():
			s.Release()
			return nil, ctx.Err()
		case <-time.After(reviewInterval):
			if !time.Now().Before(deadline) {
				s.Release()
				return nil, ErrBusy
			}
		}
	}
}

func (g *Gate) laneOf(k laneKey) *lane {
	if g.lanes[k] == nil {
		l := &lane{capacity: g.capacity, byUser: map[string]uint64{}, held: map[*Share]bool{}}
		if k.class == Stream {
			l.capacity *= 4
		}
		g.lanes[k] = l
	}
	return g.lanes[k]
}

// update changes a share under the lock, and then admits the waiting shares for
// which there is room.
func (s *Share) update(change func()) {
	var aborts []func()
	locked.Do(&s.gate.mu, func() {
		change()
		if !s.gate.admit(s.lane) {
			aborts = s.lane.slowClients()
		}
	})
	for _, abort := range aborts {
		abort()
	}
}

// admit decides about waiting shares, and reports whether none is left.
func (g *Gate) admit(l *lane) bool {
	for len(l.waiting) > 0 {
		i := l.next()
		s := l.waiting[i]
		var err error
		switch {
		case len(l.held) > 0 && l.used+s.bytes > l.capacity:
			return false
		case g.heap.Take(s.bytes):
		case l.used+s.bytes <= g.floor:
			g.heap.Force(s.bytes)
		case len(l.held) > 0:
			return false
		default:
			err = fault.NoMemory("this request")
		}
		l.waiting = slices.Delete(l.waiting, i, i+1)
		if err == nil {
			l.held[s] = true
			l.charge(s.user, s.bytes)
		}
		s.decided <- err
	}
	return true
}

// next returns the index of the waiting share whose user holds least. Among
// equals it picks the oldest.
func (l *lane) next() (best int) {
	for i, s := range l.waiting {
		if s.user != l.waiting[best].user && l.byUser[s.user] < l.byUser[l.waiting[best].user] {
			best = i
		}
	}
	return best
}

// charge adds bytes, which may be negative in two's complement.
func (l *lane) charge(user string, bytes uint64) {
	l.used += bytes
	l.byUser[user] += bytes
	if l.byUser[user] == 0 {
		delete(l.byUser, user)
	}
}

// slowClients returns the functions that end the requests whose clients are too slow, each once.
func (l *lane) slowClients() (aborts []func()) {
	now := time.Now()
	for s := range l.held {
		if s.abort != nil && now.Sub(s.since) >= SlowClient {
			aborts, s.abort = append(aborts, s.abort), nil
		}
	}
	return aborts
}

// AwaitClient says that the share, which from now on has so many bytes, is held only for the sake of
// the client. abort must end that wait. A share may grow beyond its lane, which then admits no other.
func (s *Share) AwaitClient(bytes uint64, abort func()) {
	s.update(func() {
		s.gate.heap.Force(bytes)
		s.gate.heap.Give(s.bytes)
		s.lane.charge(s.user, bytes-s.bytes)
		s.bytes, s.since, s.abort = bytes, time.Now(), abort
	})
}

// Resume ends AwaitClient.
func (s *Share) Resume() { s.update(func() { s.abort = nil }) }

// Release returns the share. It may be called again, and on nil.
func (s *Share) Release() {
	if s == nil {
		return
	}
	s.update(func() {
		if l := s.lane; l.held[s] {
			delete(l.held, s)
			l.charge(s.user, -s.bytes)
			s.gate.heap.Give(s.bytes)
		} else {
			l.waiting = slices.DeleteFunc(l.waiting, func(w *Share) bool { return w == s })
		}
	})
}
