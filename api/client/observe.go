package client

import "context"

type observerKey struct{}

// WithObserver returns a context whose requests call begin, and its result when their answer is complete. Transfers and
// streams do not. A front end can thus show that it waits.
func WithObserver(ctx context.Context, begin func() (end func())) context.Context {
	return context.WithValue(ctx, observerKey{}, begin)
}

func observe(ctx context.Context) (end func()) {
	if begin, ok := ctx.Value(observerKey{}).(func() func()); ok {
		return begin()
	}
	return func() {}
}
