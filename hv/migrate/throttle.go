package migrate

import (
	"context"
	"time"
)

// throttle limits the bandwidth.
type throttle struct {
	ctx   context.Context
	limit uint64        // bytes a second; 0 is none
	due   time.Time     // when the next bytes may go
	slept time.Duration // in all
}

// wait returns when n more bytes may be sent. Idle time earns no credit.
func (p *throttle) wait(n int) error {
	if p.limit == 0 {
		return nil
	}
	now := time.Now()
	if rest := p.due.Sub(now); rest > 0 {
		t := time.NewTimer(rest)
		defer t.Stop()
		select {
		case <-t.C:
		case <-p.ctx.Done():
			return p.ctx.Err()
		}
		p.slept += rest
	} else {
		p.due = now
	}
	p.due = p.due.Add(time.Duration(float64(n) / float64(p.limit) * float64(time.Second)))
	return nil
}
