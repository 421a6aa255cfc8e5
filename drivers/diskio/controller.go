package diskio

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/internal/oplock"
	"ringo/storage/block"
)

// Controller is a device with its queues. It looks after the commands that are under
// way.
type Controller struct {
	dev    Device
	name   string
	queues []*queue
	mem    dma.Memory

	attending  sync.WaitGroup
	abortCalls atomic.Int64  // that the aborter has not dealt with
	dead       atomic.Bool   // it will not come back
	lost       chan struct{} // closed by die
	resetting  oplock.Mutex
	watch      *time.Timer
	watched    atomic.Bool // the watch will look
	tick       atomic.Uint32
	taken      uint32 // tick of the last reset for requests to be given back; the watch's
}

// New makes a controller of a device that works and has at least one queue.
func New(name string, dev Device, rings []Ring, limits Limits, mem dma.Memory) (*Controller, error) {
	c := &Controller{dev: dev, name: name, mem: mem, lost: make(chan struct{})}
	c.watch = time.AfterFunc(time.Hour, c.look)
	c.watch.Stop()
	for _, r := range rings {
		b, err := mem.Alloc(bounces*pageBytes, limits.Reach)
		if err != nil {
			c.Free()
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		w, err := mem.Windows(limits.Slots, limits.Bytes, limits.Reach)
		if err != nil {
			mem.Free(b)
			c.Free()
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		q := &queue{
			c: c, index: len(c.queues), ring: r, limits: &limits, mem: mem, windows: w, bounce: b, bounces: 1<<bounces - 1,
			slots: make([]slot, limits.Slots), segments: make([]Segment, 0, limits.Segments),
		}
		q.last = &q.waiting
		for i := range q.slots {
			q.free = append(q.free, uint16(len(q.slots)-1-i))
		}
		c.queues = append(c.queues, q)
	}
	return c, nil
}

// Free gives back the controller's memory. The device is stopped, its interrupts and
// all disks are closed.
func (c *Controller) Free() {
	c.resetting.Lock() // a reset that is under way still uses the queues
	c.dead.Store(true)
	c.resetting.Unlock()
	c.attending.Wait()
	for _, q := range c.queues {
		c.mem.Free(q.bounce)
		if q.windows != nil {
			q.windows.Free()
		}
	}
}

// Attend takes in what has completed when interrupts come: queue i belongs to number i
// modulo their count. acknowledge comes first each time, if it is not nil.
func (c *Controller) Attend(irqs []pci.Interrupt, acknowledge func()) {
	for i, irq := range irqs {
		c.attending.Go(func() {
			pci.Attend(irq, func() (more bool) {
				if acknowledge != nil {
					acknowledge()
				}
				for q := i; q < len(c.queues); q += len(irqs) {
					more = c.Serve(q) || more
				}
				return more
			})
		})
	}
}

// Serve takes in what has completed in a queue. After some, it pays to look again: what
// completes meanwhile needs no interrupt to be seen.
func (c *Controller) Serve(queue int) (some bool) { return c.queues[queue].reap() }

// Reset takes the device back to its beginning and sends again what was under way.
// Requests notice nothing but time.
func (c *Controller) Reset() error {
	c.resetting.Lock()
	defer c.resetting.Unlock()
	if c.dead.Load() {
		return block.ErrGone
	}
	c.drain()
	return c.reset(true)
}

// BetweenResets calls f while the device is in service and is not being reset.
func (c *Controller) BetweenResets(f func() error) error {
	c.resetting.Lock()
	defer c.resetting.Unlock()
	if c.dead.Load() || c.dev.Gone() {
		return block.ErrGone
	}
	return f()
}

// Shutdown takes a controller whose disks are closed out of service. Unless the device has
// gone, it calls last, which has the device to itself.
func (c *Controller) Shutdown(last func() error) error {
	c.resetting.Lock()
	defer c.resetting.Unlock()
	if c.dead.Swap(true) || c.dev.Gone() {
		return nil
	}
	for _, q := range c.queues {
		q.pause(true)
	}
	if err := last(); err != nil {
		return fmt.Errorf("%s: shutdown: %w", c.name, err)
	}
	return nil
}

// How long a device that is well may take for what it was told before a reset: until
// nothing has come for quiet, and drainTime at most.
const (
	quiet     = 20 * time.Millisecond
	drainTime = time.Second
)

// drain tells the device nothing new and takes what it completes.
func (c *Controller) drain() {
	for _, q := range c.queues {
		q.pause(true)
	}
	begin := time.Now()
	for last := begin; time.Since(last) < quiet && time.Since(begin) < drainTime; time.Sleep(time.Millisecond) {
		for _, q := range c.queues {
			if q.take(true) {
				last = time.Now()
			}
		}
	}
}

// reset resets the controller. The caller holds the lock. With count, the reset uses up one of each command's tries.
func (c *Controller) reset(count bool) error {
	for _, q := range c.queues {
		q.pause(true)
	}
	err := c.dev.Stop()
	if err != nil {
		c.dev.Isolate() // before the requests end, and their memory is used for something else
	} else {
		for _, q := range c.queues {
			q.take(true) // what had ended before
			q.clear()
		}
		err = c.dev.Start()
		if err != nil && c.dev.Gone() {
			c.dev.Isolate()
		}
	}
	if err != nil {
		c.die()
		return fmt.Errorf("%s: reset: %w", c.name, err)
	}
	for _, q := range c.queues {
		for _, r := range q.again(count) {
			r.Done.Complete(r, false)
		}
		q.pause(false)
		q.reap() // it tells the device, and starts those who wait
	}
	return nil
}

// pause holds new commands back while the device is reset.
func (q *queue) pause(on bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.paused = on
}

func (q *queue) clear() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.ring.Clear()
}

// again puts what was under way into the new queue. What has been there too often
// fails, and what is to be given back is.
func (q *queue) again(count bool) (over []*block.Request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.slots {
		s := &q.slots[i]
		if s.op == nil {
			continue
		}
		s.aborted = false
		if count {
			s.tries++
		}
		if count && s.op.queryCode() != 0 {
			s.tries = maxTries
		}
		if s.tries < maxTries && s.op.back == 0 {
			q.send(i)
			continue
		}
		if r := q.finish(i, s.op.unanswered()); r != nil {
			over = append(over, r)
		}
	}
	q.settle()
	return over
}

// unanswered is the error of an operation whose command is not sent again after a reset.
func (o *operation) unanswered() error {
	if o.queryCode() != 0 {
		return fmt.Errorf("%w: no answer to a query", block.ErrMedium)
	}
	return fmt.Errorf("%w: no answer to a command that was sent %d times", block.ErrMedium, maxTries)
}

// die ends everything: the device has gone, or does not come back. The caller holds resetting, and has found the
// controller alive.
func (c *Controller) die() {
	c.dead.Store(true)
	close(c.lost)
	for _, q := range c.queues {
		for _, r := range q.fail() {
			r.Done.Complete(r, false)
		}
	}
}

// fail takes all requests out of the queue, with an error.
func (q *queue) fail() (list []*block.Request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	gone := func(o *operation) {
		o.err = fmt.Errorf("%s: %w", o.disk.Name, block.ErrGone)
		if r := q.ended(o); r != nil {
			list = append(list, r)
		}
	}
	for q.waiting != nil {
		o := q.waiting
		q.dequeue()
		gone(o)
	}
	for i := range q.slots {
		if o := q.slots[i].op; o != nil {
			q.slots[i].bounce = 0
			q.release(i)
			o.left--
			gone(o)
		}
	}
	q.settle()
	return list
}
