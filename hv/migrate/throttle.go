package migrate

import (
	"context"
	"sync"
	"time"
)

// throttle limits the bandwidth of all connections of a migration together.
type throttle struct {
	ctx   context.Context
	fixed uint64        // see Options.Limit
	share func() uint64 // see Options.Share

	mu    sync.Mutex    // held during a wait, so that the connections take turns
	due   time.Time     // when the next bytes may go
	slept time.Duration // in all; read only between rounds
}

func newThrottle(ctx context.Context, o *Options) *throttle {
	return &throttle{ctx: ctx, fixed: o.Limit, share: o.Share}
}

// limit returns the bytes a second that may be sent now; 0 is any number. p may be nil.
func (p *throttle) limit() uint64 {
	if p == nil {
		return 0
	}
	if p.share == nil {
		return p.fixed
	}
	if share := p.share(); share != 0 && (p.fixed == 0 || share < p.fixed) {
		return share
	}
	return p.fixed
}

// admit waits until more bytes may be sent, and returns how many of n. Idle time earns no credit.
//
// The destination gives up on a silent connection. So each gets its turn within a second, and a new limit applies
// as soon.
func (p *throttle) admit(n int) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	limit := p.limit()
	if limit == 0 {
		return n, nil
	}
	now := time.Now()
	if rest := p.due.Sub(now); rest > 0 {
		t := time.NewTimer(rest)
		defer t.Stop()
		select {
		case <-t.C:
		case <-p.ctx.Done():
			return 0, p.ctx.Err()
		}
		p.slept += rest
	} else {
		p.due = now
	}
	n = int(min(uint64(n), max(limit/MaxConnections, 1)))
	p.due = p.due.Add(time.Duration(float64(n) / float64(limit) * float64(time.Second)))
	return n, nil
}
