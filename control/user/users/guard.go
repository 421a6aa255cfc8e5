package users

import "context"

type guardKey struct{}

// WithGuard returns a context in which the Manager changes nothing unless check passes, as well as the guards
// that ctx has. They run under the directory's lock, so no other change on this node comes between them and
// the change that they guard.
func WithGuard(ctx context.Context, check func() error) context.Context {
	return context.WithValue(ctx, guardKey{}, func() error {
		if err := CheckGuards(ctx); err != nil {
			return err
		}
		return check()
	})
}

// CheckGuards runs the guards of a context, and returns the first error.
func CheckGuards(ctx context.Context) error {
	if check, ok := ctx.Value(guardKey{}).(func() error); ok {
		return check()
	}
	return nil
}
