package access

import (
	"sync"
	"time"
)

// IdleTime is how long an open disk waits for its client to come back.
const IdleTime = 2 * time.Minute

// Gate counts the requests that use some open disks, so that the disks are closed only when none does.
type Gate struct {
	ended chan struct{}
	empty chan struct{} // closed when the gate is shut, and the last request has left

	mu     sync.Mutex // guards the fields below
	inside int
	shut   bool
	idle   *time.Timer
}

// NewGate returns an open gate. It calls abandoned after IdleTime without a request.
func NewGate(abandoned func()) *Gate {
	return &Gate{ended: make(chan struct{}), empty: make(chan struct{}), idle: time.AfterFunc(IdleTime, abandoned)}
}

// Enter admits a request, which must call Leave. It returns false once Shut has been called.
func (g *Gate) Enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut {
		return false
	}
	g.inside++
	g.idle.Stop()
	return true
}

// Leave ends a request.
func (g *Gate) Leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside--
	switch {
	case g.inside > 0:
	case g.shut:
		close(g.empty)
	default:
		g.idle.Reset(IdleTime)
	}
}

// Ended is closed when Shut begins. Requests must end soon after that.
func (g *Gate) Ended() <-chan struct{} { return g.ended }

// Shut refuses further requests, and waits for the present ones. It is called once.
func (g *Gate) Shut() {
	g.refuse()
	<-g.empty
}

func (g *Gate) refuse() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = true
	g.idle.Stop()
	close(g.ended)
	if g.inside == 0 {
		close(g.empty)
	}
}
