package firewall

import (
	"context"
	"fmt"
	"time"

	v1 "ringo/api/v1"
	"ringo/control/peers"
	"ringo/control/users"
	"ringo/internal/wait"
)

// spreadPause is between two questions to a node that does not have a change yet.
const spreadPause = 100 * time.Millisecond

// awaitNodes waits until the other nodes have a change, for peers.Timeout at most, and warns of those that lack it.
// The change itself has warned of those that do not answer.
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
