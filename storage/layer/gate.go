package layer

import (
	"sync"
	"sync/atomic"

	"ringo/internal/oplock"
)

// Gate counts who uses a mapping. Whoever changed it waits until all have left
// who may have seen the old one, and can then give away what it named. Entering
// takes no lock. The zero Gate is ready.
type Gate struct {
	turn atomic.Uint32 // its lowest bit says where those who enter are counted
	in   [2]atomic.Int64
	mu   oplock.Mutex // one waits at a time
	wake chan struct{}
	once sync.Once
}

func (g *Gate) enter() uint32 {
	for {
		turn := g.turn.Load() & 1
		g.in[turn].Add(1)
		if g.turn.Load()&1 == turn {
			return turn
		}
		g.leave(turn) // a wait has begun between the two lines
	}
}

func (g *Gate) leave(turn uint32) {
	if g.in[turn].Add(-1) == 0 && g.turn.Load()&1 != turn {
		select {
		case g.bell() <- struct{}{}:
		default:
		}
	}
}

func (g *Gate) bell() chan struct{} {
	g.once.Do(func() { g.wake = make(chan struct{}, 1) })
	return g.wake
}

// Wait returns when every job has ended that had begun before.
func (g *Gate) Wait() {
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.turn.Add(1)&1 ^ 1
	for g.in[old].Load() != 0 {
		<-g.bell()
	}
}
