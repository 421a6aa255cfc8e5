package users

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/wait"
	"ringo/node/store"
)

const (
	// exchangeTimeout is how long another node may take.
	exchangeTimeout = store.FlushTimeout + 2*time.Second
	// retryTime is between two attempts to reach the nodes that lack a change, and refusedTime the
	// same for a node whose version cannot take it.
	retryTime   = 2 * time.Second
	refusedTime = time.Minute
)

// Replicator keeps the directories of a cluster's members equal. Each node exchanges its changes with
// every other one after its start and after each change, until that has worked.
type Replicator struct {
	registry *Registry
	members  func() []string // the other nodes of the cluster
	send     func(ctx context.Context, node string, x keys.Exchange) (keys.Exchange, error)

	mu    sync.Mutex
	peers map[string]peer // by name
}

// peer is the known state of another node's directory.
type peer struct {
	version uint64    // of this node's, which it has merged
	refused time.Time // when it last did
}

// NewReplicator makes a replicator. It starts no goroutine.
func NewReplicator(r *Registry, members func() []string, send func(context.Context, string, keys.Exchange) (keys.Exchange, error)) *Replicator {
	return &Replicator{registry: r, members: members, send: send, peers: map[string]peer{}}
}

// Run catches up with the nodes that were not reached, until ctx ends.
func (r *Replicator) Run(ctx context.Context) {
	for ok := true; ok; ok = wait.Sleep(ctx, retryTime) {
		r.spread(ctx, refusedTime)
	}
}

// publish stores a change, and sends it to all nodes that answer. It gives warnings about the others.
func (r *Replicator) publish(ctx context.Context) (warnings []string) {
	var all sync.WaitGroup
	all.Go(func() { warnings = r.spread(context.WithoutCancel(ctx), 0) })
	own := r.registry.save()
	all.Wait()
	if own != "" {
		warnings = append([]string{own}, warnings...)
	}
	return warnings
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
	if w := r.registry.save(); w != "" {
		return []string{w}
	}
	return nil
}

// spread exchanges with the nodes that may lack a change, except those that have refused within
// patience.
func (r *Replicator) spread(ctx context.Context, patience time.Duration) []string {
	now := r.registry.current.Load()
	due := r.due(now.version, patience)
	warnings := make([][]string, len(due))
	var all sync.WaitGroup
	for i, node := range due {
		all.Go(func() { warnings[i] = r.exchange(ctx, node, now) })
	}
	all.Wait()
	return slices.Concat(warnings...)
}

func (r *Replicator) due(version uint64, patience time.Duration) []string {
	members := r.members()
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.peers, func(name string, _ peer) bool { return !slices.Contains(members, name) })
	return slices.DeleteFunc(members, func(name string) bool {
		p := r.peers[name]
		return p.version >= version || time.Since(p.refused) < patience
	})
}

func (r *Replicator) exchange(ctx context.Context, node string, s *state) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	answer, err := r.send(ctx, node, keys.Exchange{Changes: s.changes})
	if err == nil {
		r.note(node, func(p *peer) { p.version = max(p.version, s.version) })
		return slices.Concat(answer.Warnings, r.take(answer.Changes))
	}
	if e, ok := errors.AsType[*v1.Error](err); ok && e.Status < fault.Internal {
		r.note(node, func(p *peer) { p.refused = time.Now() })
		return []string{keys.Refusal(node)}
	}
	return []string{fmt.Sprintf("node %s gets the change as soon as it answers: %s", node, fault.Summary(err))}
}

func (r *Replicator) note(node string, change func(*peer)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[node]
	change(&p)
	r.peers[node] = p
}
