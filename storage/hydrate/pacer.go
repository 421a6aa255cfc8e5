package hydrate

import (
	"context"
	"sync"
	"time"
)

const (
	// quietTime is how long after a guest's last wait the copy stays narrow. Misses come in bursts.
	quietTime = 250 * time.Millisecond
	// A narrow copy has narrowFetches fetches of narrowSize bytes in flight. That is about what a link of 1 Gbit/s and
	// 5 ms holds without a queue, so the copy still advances, and a guest's fetch hardly waits behind it.
	narrowFetches = 2
	narrowSize    = 512 << 10
)

// Pacer makes the copies from one source yield to the guests that wait for it. Any goroutine may use it.
type Pacer struct {
	narrow chan struct{} // a semaphore

	mu       sync.Mutex
	waiting  int // requests of guests
	lastWait time.Time
}

// NewPacer returns a pacer for which no guest waits.
func NewPacer() *Pacer { return &Pacer{narrow: make(chan struct{}, narrowFetches)} }

// guestWaits counts a guest's request until end is called.
func (p *Pacer) guestWaits() (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.waiting--
		p.lastWait = time.Now()
	}
}

func (p *Pacer) isQuiet() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.waiting == 0 && time.Since(p.lastWait) >= quietTime
}

// admit waits until a copy may start a fetch, and returns its size. The copy calls end after that fetch.
func (p *Pacer) admit(ctx context.Context) (size uint64, end func(), err error) {
	for !p.isQuiet() {
		select {
		case p.narrow <- struct{}{}:
			return narrowSize, func() { <-p.narrow }, nil
		case <-time.After(quietTime):
		case <-ctx.Done():
			return 0, nil, context.Cause(ctx)
		}
	}
	return wideSize, func() {}, nil
}
