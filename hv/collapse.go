package hv

import (
	"sync"
	"time"
)

// A chunk with a pinned page cannot be collapsed, so there are several passes at growing intervals.
const (
	collapseBatch  = 16 // chunks
	collapsePasses = 10
	collapsePause  = 100 * time.Millisecond
)

// collapser is a goroutine that restores the large pages which post-copy has split.
type collapser struct {
	mu         sync.Mutex // guards the fields below
	quit, done chan struct{}
	stopped    bool
}

func (c *collapser) start(b *board) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopped {
		return
	}
	c.quit, c.done = make(chan struct{}), make(chan struct{})
	go func() {
		defer close(c.done)
		defer b.survive("the recovery of large pages")
		for pass, pause := 0, time.Duration(0); pass < collapsePasses; {
			select {
			case <-c.quit:
				return
			case <-time.After(pause):
			}
			if pause = 0; b.space.Reclaimer().Collapse(collapseBatch) < collapseBatch {
				pause, pass = collapsePause<<pass, pass+1
			}
		}
	}()
}

// stop must be called before the board's stage-2 table is closed.
func (c *collapser) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.stopped && c.quit != nil {
		close(c.quit)
		<-c.done
	}
	c.stopped = true
}
