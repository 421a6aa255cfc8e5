package network

import (
	"sync"
	"sync/atomic"
	"time"
)

// coarseness is how long a reading of the coarse clock is used.
const coarseness = 50 * time.Millisecond

// coarseClock is for the timeouts of connections, where reading the real clock would be a quarter of a frame's
// cost. Its timer runs only after a reading, so an idle node stays idle.
type coarseClock struct {
	started time.Time
	reading atomic.Int64 // 0: too old

	mu    sync.Mutex
	timer *time.Timer
}

func (c *coarseClock) now() time.Duration {
	if t := c.reading.Load(); t != 0 {
		return time.Duration(t)
	}
	return c.read()
}

func (c *coarseClock) read() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := max(time.Since(c.started), 1)
	c.reading.Store(int64(t))
	if c.timer == nil {
		c.timer = time.AfterFunc(coarseness, func() { c.reading.Store(0) })
	} else {
		c.timer.Reset(coarseness)
	}
	return t
}
