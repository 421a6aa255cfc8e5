package proxy

import (
	"context"
	"errors"
	"time"

	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/internal/panics"
	"ringo/internal/wait"
)

const (
	// lossPoll is how often a forwarded request looks whether its member is still up.
	lossPoll = 2 * time.Second
	// lossesToEnd is how many looks in a row must miss the member. One that is merely busy can miss a single look.
	lossesToEnd = 2
)

var errLost = errors.New("it has stopped sending heartbeats")

// whileUp returns a context that ends with errLost when a member is lost. A connection to a node without power only falls
// silent, so a client would take the last event of a stream for the present state until TCP gives up.
func (p *Proxy) whileUp(ctx context.Context, who users.User, member string) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	panics.Go(func() {
		for losses := 0; wait.Sleep(ctx, lossPoll); {
			losses++
			if peers.IsUp(ctx, p.cfg.Member, member, p.API(who, member).Client) {
				losses = 0
			}
			if losses == lossesToEnd {
				cancel(errLost)
			}
		}
	})
	return ctx, func() { cancel(nil) }
}
