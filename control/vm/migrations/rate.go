package migrations

import (
	"context"
	"sync"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/internal/panics"
)

// countInterval is how often a node that sends within node.migration-rate asks the others what they send.
const countInterval = time.Second

// elsewhere counts the migrations that the other members send. The zero value has none.
type elsewhere struct {
	mu      sync.Mutex
	count   int
	counted time.Time
	asking  bool
}

// share returns the bytes a second that each migration may send now, or 0 without a limit. All migrations of the
// cluster get equal parts of node.migration-rate.
//
// No node hands out the parts, so the limit needs neither quorum nor a write. In return, the sum can exceed the
// limit for countInterval after a migration has begun on another node.
func (m *Manager) share() uint64 {
	share := m.lastShare()
	if share != 0 && m.elsewhere.claimCount() {
		panics.Go(func() { m.countElsewhere(context.Background()) })
	}
	return share
}

// claimCount reports whether the caller is to count again.
func (e *elsewhere) claimCount() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	due := !e.asking && time.Since(e.counted) >= countInterval
	e.asking = e.asking || due
	return due
}

// countElsewhere asks the other members. One that does not answer is taken to send nothing.
func (m *Manager) countElsewhere(ctx context.Context) {
	count := 0
	defer func() {
		e := &m.elsewhere
		e.mu.Lock()
		defer e.mu.Unlock()
		e.count, e.counted, e.asking = count, time.Now(), false
	}()
	for a := range peers.AskAll(ctx, m.Cluster, m.Cluster.SystemUser(), outgoingOf) {
		count += len(a.Value)
	}
}

func outgoingOf(ctx context.Context, api peers.API) ([]v1.Moving, error) {
	return client.Get[[]v1.Moving](ctx, api.Client, "/v1/migrations")
}

func (m *outgoing) count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.all)
}

// lastShare is share without asking the other members, for a status.
func (m *Manager) lastShare() uint64 {
	m.elsewhere.mu.Lock()
	defer m.elsewhere.mu.Unlock()
	return m.Node.Config.Node().MigrationRate / uint64(max(m.outgoing.count()+m.elsewhere.count, 1))
}
