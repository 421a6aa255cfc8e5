package qos

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/storage/block"
)

// Limits caps the I/O of one disk, for reads and writes together. 0 is no limit.
type Limits struct {
	IOPS  uint64 // requests a second, of any kind
	Bytes uint64 // read and written in a second
	// Burst is how far a disk that was idle may run ahead of its limits.
	Burst time.Duration
}

// Limiter is a disk that is held to Limits. Requests over them wait, in order.
type Limiter struct {
	block.Forward
	epoch time.Time
	// bypass is set while there is no limit and nothing waits: Submit then takes no lock.
	bypass atomic.Bool

	mu         sync.Mutex
	burst      time.Duration
	ops, bytes bucket
	waiting    []delayed
	timer      *time.Timer
	throttled  stopwatch // runs while requests wait
	closed     bool
}

// delayed is a request that waits, and the queue that it is for.
type delayed struct {
	request *block.Request
	queue   int
}

// bucket is a token bucket, kept as the time until which past requests use up the rate.
type bucket struct {
	perSecond uint64
	paid      time.Duration
}

// longestDebt keeps the time that one request takes from overflowing.
const longestDebt = 365 * 24 * time.Hour

func (b *bucket) take(now time.Duration, n uint64) {
	if b.perSecond != 0 {
		takes := float64(n) * float64(time.Second) / float64(b.perSecond)
		b.paid = max(b.paid, now) + time.Duration(min(takes, float64(longestDebt)))
	}
}

// NewLimiter puts limits on a disk.
func NewLimiter(d block.Disk, c Limits) *Limiter {
	l := &Limiter{Below: d, epoch: time.Now()}
	l.timer = time.AfterFunc(time.Hour, l.release)
	l.timer.Stop()
	l.SetLimits(c)
	return l
}

// SetLimits replaces the limits. What past requests owe under the old ones is forgiven.
func (l *Limiter) SetLimits(c Limits) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.burst, l.ops, l.bytes = c.Burst, bucket{perSecond: c.IOPS}, bucket{perSecond: c.Bytes}
	if len(l.waiting) > 0 {
		l.timer.Reset(0)
	}
	l.updateBypass()
}

func (l *Limiter) updateBypass() {
	l.bypass.Store(l.ops.perSecond == 0 && l.bytes.perSecond == 0 && len(l.waiting) == 0 && !l.closed)
}

// due is when the next request may go.
func (l *Limiter) due() time.Duration { return max(l.ops.paid, l.bytes.paid) - l.burst }

// admit charges a request if it may go now. It goes whole, so one that is larger than the burst
// delays those after it and is never stuck.
func (l *Limiter) admit(r *block.Request, now time.Duration) bool {
	if l.due() > now {
		return false
	}
	l.ops.take(now, 1)
	l.bytes.take(now, dataBytes(r))
	return true
}

// Submit implements block.Disk.
func (l *Limiter) Submit(queue int, batch []*block.Request) {
	if l.bypass.Load() {
		l.Below.Submit(queue, batch)
		return
	}
	l.submitLimited(queue, batch)
}

func (l *Limiter) submitLimited(queue int, batch []*block.Request) {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		for _, r := range batch {
			r.Finish(block.ErrGone, false)
		}
		return
	}
	now, n := time.Since(l.epoch), 0
	for len(l.waiting) == 0 && n < len(batch) && l.admit(batch[n], now) {
		n++
	}
	if n < len(batch) && len(l.waiting) == 0 {
		l.timer.Reset(l.due() - now)
	}
	for _, r := range batch[n:] {
		l.waiting = append(l.waiting, delayed{r, queue})
	}
	l.throttled.set(len(l.waiting) > 0, now)
	l.mu.Unlock()
	if n > 0 {
		l.Below.Submit(queue, batch[:n])
	}
}

// release submits the requests whose time has come.
func (l *Limiter) release() {
	l.mu.Lock()
	now, n := time.Since(l.epoch), 0
	for n < len(l.waiting) && l.admit(l.waiting[n].request, now) {
		n++
	}
	ready := l.waiting[:n]
	if l.waiting = l.waiting[n:]; len(l.waiting) > 0 {
		l.timer.Reset(l.due() - now)
	}
	l.throttled.set(len(l.waiting) > 0, now)
	l.updateBypass()
	l.mu.Unlock()
	for i, w := range ready {
		ready[i] = delayed{}
		block.Guarded(w.request, func() { l.Below.Submit(w.queue, []*block.Request{w.request}) })
	}
}

// cancel ends waiting requests with an error.
func (l *Limiter) cancel(mine func(*block.Request) bool, err error) {
	var over []*block.Request
	l.mu.Lock()
	l.waiting = slices.DeleteFunc(l.waiting, func(w delayed) bool {
		if !mine(w.request) {
			return false
		}
		over = append(over, w.request)
		return true
	})
	if len(l.waiting) == 0 {
		l.timer.Stop()
		l.throttled.set(false, time.Since(l.epoch))
	}
	l.updateBypass()
	l.mu.Unlock()
	for _, r := range over {
		r.Finish(err, false)
	}
}

// Recall implements block.Recaller.
func (l *Limiter) Recall(mine func(*block.Request) bool) { l.cancel(mine, block.ErrAborted) }

// Abort implements block.Disk.
func (l *Limiter) Abort(mine func(*block.Request) bool) {
	l.Recall(mine)
	l.Below.Abort(mine)
}

// Throttled is for how long requests have waited, however many at a time.
func (l *Limiter) Throttled() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.throttled.read(time.Since(l.epoch))
}

// Close ends the waiting requests with block.ErrGone. Closing the disk below waits for the others.
func (l *Limiter) Close() error {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.cancel(func(*block.Request) bool { return true }, block.ErrGone)
	return nil
}

// dataBytes is how many bytes a request transfers.
func dataBytes(r *block.Request) uint64 {
	if r.Op > block.Write {
		return 0
	}
	return r.Length
}
