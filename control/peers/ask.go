package peers

import (
	"context"
	"iter"

	"ringo/control/users"
)

// Answer is a member's answer to AskAll.
type Answer[T any] struct {
	Node  string
	Value T
	Err   error
}

// AskAll asks the other members at once, each for Timeout at most, and yields the answers as they arrive.
func AskAll[T any](ctx context.Context, c *Cluster, u users.User, ask func(context.Context, API) (T, error)) iter.Seq[Answer[T]] {
	return func(yield func(Answer[T]) bool) {
		nodes := c.OtherNodes()
		answers := make(chan Answer[T], len(nodes))
		for _, node := range nodes {
			go func() {
				// A request that is canceled closes its connection, so one whose answer is not needed runs to its end.
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), Timeout)
				defer cancel()
				value, err := ask(ctx, c.Peers.API(u, node))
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
