package peers

import (
	"context"
	"strings"
	"time"

	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/replicated"
	"ringo/control/user/users"
	"ringo/node/migration"
)

// Transport reaches other nodes. node is the name of a member, or the address of any node of the
// installation. A refusal is a *v1.Error.
type Transport interface {
	// API is the management API of a node.
	API(u users.User, node string) API
	// MigrationDialer opens the connections of a live migration to a node.
	MigrationDialer(u users.User, node string) migration.Dialer
	// Exchange merges this node's changes to users with a member's changes.
	Exchange(ctx context.Context, node string, x keys.Exchange) (keys.Exchange, error)
	// ExchangeTables merges this node's replicated tables with a member's.
	ExchangeTables(ctx context.Context, node string, x replicated.Exchange) (replicated.Exchange, error)
	// Adopt gives keys to the blank machine at an address that shows a code.
	Adopt(ctx context.Context, address, code string, k *keys.Node) error
	// CloseUntrusted ends the connections to nodes whose certificates the present keys refuse.
	CloseUntrusted()
}

// Checks is the part of a cluster check that each node performs.
type Checks interface {
	Facts(ctx context.Context) (v1.CheckFacts, error)
	Probe(ctx context.Context, p v1.Probes) ([]v1.PingResult, error)
	Beacons(ctx context.Context, b v1.Beacons) ([]v1.BeaconsHeard, error)
}

// Timeout bounds the wait for another node's status.
const Timeout = 2 * time.Second

// FindMember returns the name and the API addresses of a member, ignoring letter case; "" if there is
// none, or if cluster is nil.
func FindMember(cluster *member.Member, name string) (exact string, api []string) {
	found, _ := member.Read(cluster, func(v agent.View) (found state.Member) {
		for _, m := range v.Members {
			if m.Name == name || found.Name == "" && strings.EqualFold(m.Name, name) {
				found = *m
			}
		}
		return found
	})
	return found.Name, found.API
}
