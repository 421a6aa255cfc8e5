package hv

import (
	"context"
	"fmt"
	"sync"
)

// mode is the state that a VM's owner requests of its vCPUs.
type mode uint8

const (
	modeRun mode = iota
	modePause
	modeQuit
)

// gate parks or ends the vCPU goroutines of a VM on request. A vCPU checks it only after a kick, so
// it costs the run loop nothing.
type gate struct {
	mu     sync.Mutex
	cond   sync.Cond
	mode   mode
	closed chan struct{} // closed while the mode is not modeRun
	live   int           // vCPU goroutines that exist
	parked int           // of these, those that wait in pass
}

func newGate() *gate {
	g := &gate{closed: make(chan struct{})}
	g.cond.L = &g.mu
	return g
}

// enter registers a vCPU goroutine.
func (g *gate) enter() {
	g.mu.Lock()
	g.live++
	g.mu.Unlock()
}

// leave unregisters a vCPU goroutine as its last action.
func (g *gate) leave() {
	g.mu.Lock()
	g.live--
	g.mu.Unlock()
	g.cond.Broadcast()
}

// pass blocks while a pause is requested, and reports whether the vCPU should continue.
func (g *gate) pass() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mode != modePause {
		return g.mode == modeRun
	}
	g.parked++
	g.cond.Broadcast()
	for g.mode == modePause {
		g.cond.Wait()
	}
	g.parked--
	return g.mode == modeRun
}

// set changes the mode. A mode of quit stays until open.
func (g *gate) set(m mode) {
	g.mu.Lock()
	if g.mode != modeQuit {
		g.change(m)
	}
	g.mu.Unlock()
	g.cond.Broadcast()
}

// quitting reports whether the vCPU goroutines have been told to end.
func (g *gate) quitting() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mode == modeQuit
}

// open sets the mode, also after modeQuit. No vCPU goroutine exists.
func (g *gate) open(m mode) {
	g.mu.Lock()
	g.change(m)
	g.mu.Unlock()
}

// change sets the mode. mu is held.
func (g *gate) change(m mode) {
	switch {
	case g.mode == modeRun && m != modeRun:
		close(g.closed)
	case g.mode != modeRun && m == modeRun:
		g.closed = make(chan struct{})
	}
	g.mode = m
}

// closing returns a channel that is closed when the vCPUs are to pause or quit.
func (g *gate) closing() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.closed
}

// atRest waits until every vCPU goroutine is parked or gone.
func (g *gate) atRest(ctx context.Context) error {
	// The lock keeps the wake-up from falling between the check and Wait.
	stop := context.AfterFunc(ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.cond.Broadcast()
	})
	defer stop()
	g.mu.Lock()
	defer g.mu.Unlock()
	for !g.resting() {
		if ctx.Err() != nil {
			return fmt.Errorf("%w: %d of %d vCPUs still run", ErrTimeout, g.live-g.parked, g.live)
		}
		g.cond.Wait()
	}
	return nil
}

// resting reports whether all vCPU goroutines are parked or, in modeQuit, have ended.
func (g *gate) resting() bool {
	if g.mode == modeQuit {
		return g.live == 0
	}
	return g.live == g.parked
}
