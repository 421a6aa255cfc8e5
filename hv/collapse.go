package hv

import (
	"context"
	"time"

	"ringo/internal/wait"
)

const (
	// collapseRest is the pause after a step, in multiples of its duration: a VM's collapser takes at
	// most a tenth of a CPU.
	collapseRest = 9
	// Passes are at least collapseInterval apart. While only deferred chunks are left, the interval
	// doubles up to collapseMaxInterval.
	collapseInterval    = time.Second
	collapseMaxInterval = 10 * time.Minute
)

// startCollapser starts the goroutine that restores the guest's large pages, whatever has split them.
// stop must be called before the board's stage-2 table is closed.
func (b *board) startCollapser() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer b.survive("the recovery of large pages")
		b.collapse(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}

// collapse runs passes until ctx ends. It sets a timer only while work is left, so an idle VM causes no wake-ups.
func (b *board) collapse(ctx context.Context) {
	var retry <-chan time.Time
	for interval := collapseInterval; ; wait.Sleep(ctx, collapseInterval) {
		select {
		case <-ctx.Done():
			return
		case <-b.space.Reclaimer().CollapseWanted():
			interval = collapseInterval
		case <-retry:
			interval = min(2*interval, collapseMaxInterval)
		}
		retry = nil
		if b.collapsePass(ctx) {
			retry = time.After(interval)
		}
	}
}

// collapsePass runs a pass at the VM's expense, and reports whether it has deferred chunks.
func (b *board) collapsePass(ctx context.Context) (deferred bool) {
	for pass := b.space.Reclaimer().NewCollapsePass(); ; {
		began, ticks := time.Now(), b.meter.Now()
		more := pass.Step()
		b.meter.Charge(ticks, 1)
		if !more || !wait.Sleep(ctx, min(collapseRest*time.Since(began), collapseInterval)) {
			return pass.Deferred
		}
	}
}
