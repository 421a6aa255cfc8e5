package ringdisk

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/internal/scsiring"
)

// rescanWait is how long Rescan waits for a card. LUNs that the card finds later are still added.
const rescanWait = 5 * time.Second

// Rescan makes all cards look for LUNs that were mapped since they logged in. Linux does not do that by itself.
func (f *Fabric) Rescan(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, rescanWait)
	defer cancel()
	f.mu.Lock()
	runs := slices.Collect(maps.Values(f.runs))
	f.mu.Unlock()
	var all sync.WaitGroup
	for _, r := range runs {
		all.Go(func() { r.rescan(ctx) })
	}
	all.Wait()
}

func (r *Run) rescan(ctx context.Context) {
	select {
	case done := <-r.rescans:
		select {
		case <-done:
		case <-ctx.Done():
		}
	case <-r.life.Done():
	case <-ctx.Done():
	}
}

// serveRescans runs one rescan at a time. Each rescan serves all callers that are waiting when it begins.
func (r *Run) serveRescans() {
	for warned := false; ; {
		done := make(chan struct{})
		select {
		case r.rescans <- done:
		case <-r.life.Done():
			return
		}
		for more := true; more; {
			select {
			case r.rescans <- done:
			default:
				more = false
			}
		}
		reply := r.execute(scsiring.Request{Op: scsiring.OpRescan}, nil)
		// The pause lets followPaths list what was found, and limits the rate of scans.
		if sleep(r.life, 2*listInterval) && reply.Outcome != scsiring.Answered && !warned {
			warned = true
			r.card.config.Log("%s: this driver pack finds new LUNs only when its driver VM restarts; update the pack", r.card.config.Name)
		}
		close(done)
	}
}
