package peers

import (
	"context"
	"iter"

	"ringo/control/user/users"
)

// Answer is a member's answer to AskAll.
type Answer[T any] struct {
	Node  string
	Value T
	Err   error
}

// AskAll calls ask for all other members concurrently, each with a limit of Timeout, and yields the answers as
// they arrive.
func AskAll[T any](ctx context.Context, c *Cluster, u users.User, ask func(context.Context, API) (T, error)) iter.Seq[Answer[T]] {
	return AskEach(ctx, c, u, func(ctx context.Context, api API, _ string) (T, error) { return ask(ctx, api) })
}

// AskEach is AskAll for a function that needs the member's name.
func AskEach[T any](ctx context.Context, c *Cluster, u users.User, ask func(context.Context, API, string) (T, error)) iter.Seq[Answer[T]] {
	return func(yield func(Answer[T]) bool) {
		nodes := c.OtherNodes()
		answers := make(chan Answer[T], len(nodes))
		for _, node := range nodes {
			go func() {
				// Canceling a request would close its connection, so let it finish even if the caller no longer
				// needs the answer.
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), Timeout)
				defer cancel()
				value, err := ask(ctx, c.Peers.API(u, node), node)
				answers <- Answer[T]{node, value, err}
			}()
		}
		for range nodes {
			if !yield(<-answers) {
				return
			}
		}
	}
}
