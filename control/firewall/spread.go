package firewall

import (
	"context"
	"fmt"
	"time"

	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/internal/wait"
)

// spreadPause is the interval at which a node is polled until it has a change.
const spreadPause = 100 * time.Millisecond

// awaitNodes waits up to peers.Timeout for the other nodes to have a change, and returns a warning for each that
// does not. It ignores unreachable nodes, because storing the change has already warned of them.
func (m *Manager) awaitNodes(ctx context.Context, u users.User, has func(v1.Firewall) bool) (warnings []string) {
	for a := range peers.AskAll(ctx, m.Cluster, u, func(ctx context.Context, api peers.API) (lacks bool, err error) {
		for {
			x, err := api.OwnFirewall(ctx)
			if err != nil {
				return lacks, err
			}
			if lacks = !has(x); !lacks || !wait.Sleep(ctx, spreadPause) {
				return lacks, nil
			}
		}
	}) {
		if a.Value {
			warnings = append(warnings, fmt.Sprintf("the node %s does not have the change yet", a.Node))
		}
	}
	return warnings
}
