package layer

import (
	"sync"
	"sync/atomic"

	"ringo/internal/oplock"
)

// Gate counts the users of a mapping. After a change, Wait returns when all users that may have
// seen the old mapping have left, so that the space it named can be freed. Entering takes no lock.
// The zero Gate is ready.
type Gate struct {
	epoch atomic.Uint32 // its lowest bit selects the counter for new users
	in    [2]atomic.Int64
	mu    oplock.Mutex // serializes Wait
	wake  chan struct{}
	once  sync.Once
}

func (g *Gate) enter() uint32 {
	for {
		epoch := g.epoch.Load() & 1
		g.in[epoch].Add(1)
		if g.epoch.Load()&1 == epoch {
			return epoch
		}
		g.leave(epoch) // a wait has begun between the two lines
	}
}

func (g *Gate) leave(epoch uint32) {
	if g.in[epoch].Add(-1) == 0 && g.epoch.Load()&1 != epoch {
		select {
		case g.wakeChan() <- struct{}{}:
		default:
		}
	}
}

func (g *Gate) wakeChan() chan struct{} {
	g.once.Do(func() { g.wake = make(chan struct{}, 1) })
	return g.wake
}

// Wait returns when every job has ended that had begun before.
func (g *Gate) Wait() {
	before := g.epoch.Load()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.epoch.Load() != before { // a wait that began after this one has ended
		return
	}
	old := g.epoch.Add(1)&1 ^ 1
	for g.in[old].Load() != 0 {
		<-g.wakeChan()
	}
}

// Hold counts as a user until release is called.
func (g *Gate) Hold() (release func()) {
	epoch := g.enter()
	return func() { g.leave(epoch) }
}
