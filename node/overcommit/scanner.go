package overcommit

import (
	"context"
	"math/rand/v2"
	"time"

	"ringo/internal/wait"
	"ringo/memory"
)

const (
	// scanTime is the unit of a page's age. While the reclaimer has to take pages of the youngest age,
	// scans follow each other after quickScanTime, so that it can tell them apart.
	scanTime      = 10 * time.Second
	quickScanTime = 2 * time.Second
)

// scan ages the pages of all guests until ctx ends.
func (m *Manager) scan(ctx context.Context) {
	for last := time.Now(); wait.Sleep(ctx, quickScanTime); {
		if !m.blind.Swap(false) && time.Since(last) < scanTime {
			continue
		}
		last = time.Now()
		pressure := m.pool.free() < m.pool.mark(2*highPercent)
		for _, g := range m.attached() {
			g.space().Reclaimer().Scan(pressure)
		}
	}
}

// evictRandomly evicts random pages, as Env.RandomEviction asks.
func (m *Manager) evictRandomly(ctx context.Context) {
	const randomTime = 50 * time.Millisecond
	for allowed := (map[*Guest]time.Duration{}); wait.Sleep(ctx, randomTime); {
		stalled := map[*Guest]time.Duration{}
		for _, g := range m.attached() {
			// Each guest may spend a tenth of its time waiting, however slow the swap is.
			now := g.space().Usage().Stalled
			if stalled[g] = min(now, allowed[g]+randomTime/10); stalled[g] == now {
				g.space().Reclaimer().Evict(memory.Tier(rand.N(int(memory.SwapResident)+1)), 0, 1+rand.N(64))
			}
		}
		allowed = stalled
	}
}
