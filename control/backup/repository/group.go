package repository

import (
	"context"

	"ringo/internal/background"
	"ringo/internal/panics"
)

// parallelRequests is how many requests a reader, a prune or the extension of locks has in flight.
const parallelRequests = 4

// group runs a limited number of functions at once. The first error cancels the others.
type group struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	slots   chan struct{}
	running panics.Group
}

func newGroup(ctx context.Context) *group { return newGroupOf(ctx, parallelRequests) }

func newGroupOf(ctx context.Context, width int) *group {
	g := &group{slots: make(chan struct{}, width)}
	g.ctx, g.cancel = context.WithCancelCause(ctx)
	return g
}

// start fails once the group has.
func (g *group) start(f func(context.Context) error) error {
	g.slots <- struct{}{}
	if g.ctx.Err() != nil {
		<-g.slots
		return context.Cause(g.ctx)
	}
	g.running.Go(func() {
		defer func() { <-g.slots }()
		defer background.Enter()()
		if err := panics.Catch(func() error { return f(g.ctx) }); err != nil {
			g.cancel(err)
		}
	})
	return nil
}

// wait ends the group, and returns its first error, or else the caller's.
func (g *group) wait(own error) error {
	g.running.Wait()
	defer g.cancel(nil)
	if g.ctx.Err() != nil {
		return context.Cause(g.ctx)
	}
	return own
}
