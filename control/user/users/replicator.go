package users

import (
	"context"
	"slices"

	"ringo/api/keys"
	"ringo/control/replicated"
)

// Replicator keeps the directories of a cluster's members equal. Each exchange carries all changes,
// in both directions.
type Replicator struct {
	registry *Registry
	send     func(ctx context.Context, node string, x keys.Exchange) (keys.Exchange, error)
	peers    replicated.Peers
}

// NewReplicator makes a replicator. members names the other nodes of the cluster. It starts no goroutine.
func NewReplicator(registry *Registry, members func() []string, send func(context.Context, string, keys.Exchange) (keys.Exchange, error)) *Replicator {
	r := &Replicator{registry: registry, send: send}
	version := func() uint64 { return registry.current.Load().version }
	r.peers = replicated.Peers{Members: members, Version: version, Exchange: r.exchange, Refusal: keys.Refusal}
	return r
}

// Run catches up with the nodes that were not reached, until ctx ends.
func (r *Replicator) Run(ctx context.Context) { r.peers.Run(ctx) }

// publish stores a change, and sends it to all nodes that answer. It gives warnings about the others.
func (r *Replicator) publish(ctx context.Context) (warnings []string) {
	return r.peers.Publish(context.WithoutCancel(ctx), r.registry.save)
}

// Receive answers the exchange that another node has begun. Run passes news on.
func (r *Replicator) Receive(d keys.Directory) (x keys.Exchange) {
	x.Warnings, x.Changes = r.take(d), r.registry.Changes()
	return x
}

// take merges and stores the changes of another node.
func (r *Replicator) take(d keys.Directory) (warnings []string) {
	if !r.registry.merge(d) {
		return nil
	}
	return r.registry.save()
}

// exchange implements replicated.Peers.Exchange.
func (r *Replicator) exchange(ctx context.Context, node string, _ replicated.Progress) (uint64, []string, error) {
	s := r.registry.current.Load()
	answer, err := r.send(ctx, node, keys.Exchange{Changes: s.changes})
	if err != nil {
		return 0, nil, err
	}
	return s.version, slices.Concat(answer.Warnings, r.take(answer.Changes)), nil
}
