package panics

import (
	"context"
	"sync"
	"sync/atomic"
)

// Group is a sync.WaitGroup that passes its goroutines' contained panics on to the waiter. The zero value is ready.
type Group struct {
	running sync.WaitGroup
	first   atomic.Pointer[Panic]
	cancel  context.CancelFunc // nil unless WithGroup has made it
}

// Go starts a goroutine.
func (g *Group) Go(f func()) { g.running.Go(func() { g.try(f) }) }

func (g *Group) try(f func()) {
	p := Try(f)
	if p == nil {
		return
	}
	g.first.CompareAndSwap(nil, p)
	if g.cancel != nil {
		g.cancel()
	}
}

// Wait waits for all goroutines. If one has panicked, it panics too, since their results are incomplete.
func (g *Group) Wait() {
	g.running.Wait()
	if p := g.first.Load(); p != nil {
		panic(p)
	}
}

// WithGroup runs a loop that starts goroutines. They end together: their context ends when the loop returns, or when any
// of them panics. WithGroup returns like Wait.
func WithGroup(ctx context.Context, loop func(context.Context, *Group)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g := &Group{cancel: cancel}
	g.try(func() { loop(ctx, g) })
	cancel()
	g.Wait()
}
