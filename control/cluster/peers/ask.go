package peers

import (
	"context"
	"iter"
	"time"

	"ringo/cluster/agent/heartbeat"
	"ringo/control/user/users"
	"ringo/internal/panics"
)

// Answer is a member's answer to AskAll.
type Answer[T any] struct {
	Node  string
	Value T
	Err   error
}

// AskAll calls ask for all other members concurrently, each with the limit of Patience, and yields the answers as
// they arrive.
func AskAll[T any](ctx context.Context, c *Cluster, u users.User, ask func(context.Context, API) (T, error)) iter.Seq[Answer[T]] {
	return AskEach(ctx, c, u, func(ctx context.Context, api API, _ string) (T, error) { return ask(ctx, api) })
}

// AskEach is AskAll for a function that needs the member's name.
func AskEach[T any](ctx context.Context, c *Cluster, u users.User, ask func(context.Context, API, string) (T, error)) iter.Seq[Answer[T]] {
	return func(yield func(Answer[T]) bool) {
		nodes := c.OtherNodes()
		answers := make(chan Answer[T], len(nodes))
		patience := c.Patience()
		for _, node := range nodes {
			panics.Go(func() {
				// Canceling a request would close its connection, so let it finish even if the caller no longer
				// needs the answer.
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience(node))
				defer cancel()
				a := Answer[T]{Node: node}
				a.Err = panics.Catch(func() (err error) {
					a.Value, err = ask(ctx, c.Peers.API(u, node), node)
					return err
				})
				answers <- a
			})
		}
		for range nodes {
			if !yield(<-answers) {
				return
			}
		}
	}
}

// lostTimeout replaces Timeout for a member whose heartbeats have ended, so that a dead node does not slow every list
// down. The member is still asked, since its management network may work.
const lostTimeout = 500 * time.Millisecond

// Patience returns a function that says how long to wait for a member's status, by the present state of its links.
func (c *Cluster) Patience() func(node string) time.Duration {
	heard := map[string]bool{}
	if c.Member != nil {
		for _, l := range c.Member.Links() {
			heard[l.Peer] = heard[l.Peer] || l.State != heartbeat.Lost
		}
	}
	return func(node string) time.Duration {
		if alive, measured := heard[node]; measured && !alive {
			return lostTimeout
		}
		return Timeout
	}
}
