package iscsi

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/storage/block"
)

// Disk is a unit of a target.
type Disk struct {
	config Config
	paths  []*path
	stop   context.CancelFunc
	work   sync.WaitGroup // what serves the paths

	mu      sync.Mutex
	unit    unit
	waiting list // requests that no session has
	unused  list // tasks to be used again
	active  int  // requests that have not completed
	closed  bool
	idle    sync.Cond // active is 0
	resized func()

	best   rank        // of the paths that are there: these take requests
	ghosts int         // paths that may have left writes behind
	stuck  time.Time   // since when nobody takes all requests; zero: somebody does
	limit  *time.Timer // of the requests' patience meanwhile
	lost   bool        // which has been so for too long

	fencing  longMutex     // one change or check of the reservation at a time; taken before mu
	resetDue bool          // a preempted node may still have commands in the target; under fencing
	audits   chan struct{} // wakes the auditor
	volatile sync.Once     // logs that the target refuses APTPL
	ownership
}

var (
	_ block.Disk    = (*Disk)(nil)
	_ block.Aborter = (*Disk)(nil)
	_ block.Resizer = (*Disk)(nil)
	_ block.Shared  = (*Disk)(nil)
)

// Open logs in and makes a disk of the unit. The context is for this only.
func Open(ctx context.Context, c Config) (*Disk, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	if err := checkName("target", c.Target); err != nil {
		return nil, err
	}
	if c.LUN > maxLUN {
		return nil, fmt.Errorf("iSCSI: unit %d, want one from 0 to %d", c.LUN, maxLUN)
	}
	d := &Disk{config: c, fencing: newLongMutex(), audits: make(chan struct{}, 1)}
	d.idle.L = &d.mu
	for i, portal := range c.Portals {
		d.paths = append(d.paths, &path{d: d, portal: portal, isid: newISID(&c, i)})
	}
	if err := d.start(ctx); err != nil {
		return nil, err
	}
	return d, nil
}

// start opens all paths and returns when one is there. They begin in their order, each
// when the one before has failed or is slow, so that the first that can be says which unit
// it is.
func (d *Disk) start(ctx context.Context) error {
	always, stop := context.WithCancel(context.Background())
	d.stop = stop
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(always, cancel)
	found, tell := context.WithCancel(ctx)
	d.work.Go(func() { d.auditor(always) })
	results := make(chan error, len(d.paths))
	d.work.Go(func() {
		for _, p := range d.paths {
			tried := make(chan struct{})
			d.work.Go(func() {
				s, err := p.open(ctx)
				if err == nil {
					tell()
				} else {
					err = fmt.Errorf("iSCSI: %s at %s: %w", d.config.Target, p.portal, err)
				}
				results <- err
				close(tried)
				p.keep(always, s)
			})
			select {
			case <-found.Done():
			case <-tried:
			case <-time.After(d.config.times.next):
			}
		}
	})
	var all []error
	for range d.paths {
		err := <-results
		if err == nil {
			return nil
		}
		all = append(all, err)
	}
	stop()
	d.mu.Lock()
	d.closed = true
	for _, p := range d.paths {
		if p.now != nil { // it came back while the last one was tried
			p.now.fail(block.ErrGone)
		}
	}
	d.review()
	d.mu.Unlock()
	d.work.Wait()
	return errors.Join(all...)
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.unit.info
}

// Submit implements block.Disk.
func (d *Disk) Submit(_ int, requests []*block.Request) {
	for _, r := range requests {
		d.mu.Lock()
		t, err := d.begin(r)
		if t != nil {
			d.waiting.push(t)
		}
		d.mu.Unlock()
		if t == nil {
			r.Finish(err, false)
		}
	}
	d.mu.Lock()
	d.wake()
	d.mu.Unlock()
}

// begin makes a task of a request, unless there is nothing to do.
func (d *Disk) begin(r *block.Request) (*task, error) {
	info := &d.unit.info
	switch err := info.Check(r); {
	case d.closed:
		return nil, block.ErrGone
	case err != nil:
		return nil, err
	case r.Op == block.Discard && !info.Discard, r.Op == block.WriteZeroes && !info.Zeroes:
		return nil, block.ErrUnsupported
	}
	t := d.unused.pop()
	if t == nil {
		t = new(task)
	}
	*t = task{request: r}
	more := t.prepare(&d.unit)
	err := d.refusal(r)
	if err == nil && d.lost && more && (d.best == useless || t.write) {
		err = d.noPath()
	}
	if !more || err != nil {
		d.unused.push(t)
		return nil, err
	}
	d.active++
	return t, nil
}

// requeue puts the task of a request back at the head of the queue. If the request is to
// end instead, it sets the error and returns the task. The disk is locked.
func (d *Disk) requeue(t *task) (ended *task) {
	if t.err = d.refusal(t.request); t.aborted {
		t.err = block.ErrAborted
	}
	if t.err != nil {
		return t
	}
	d.waiting.pushFront(t)
	d.wake()
	return nil
}

// wake has the sessions look for something to do.
func (d *Disk) wake() {
	for _, p := range d.paths {
		if p.now != nil {
			p.now.more.Signal()
		}
	}
}

// recycle keeps the task of a request that has completed for another one.
func (d *Disk) recycle(t *task) {
	d.mu.Lock()
	*t = task{}
	d.unused.push(t)
	if d.active--; d.active == 0 {
		d.idle.Broadcast()
	}
	d.mu.Unlock()
}

// finish tells the owners of tasks that have ended.
func (d *Disk) finish(over list) {
	for t := over.pop(); t != nil; t = over.pop() {
		t.finish(d)
	}
}

// Abort implements block.Aborter.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	d.mu.Lock()
	over := d.waiting.take(func(t *task) bool { return mine(t.request) })
	for t := over.first; t != nil; t = t.next {
		t.err = block.ErrAborted
	}
	for _, p := range d.paths {
		if p.now == nil || p.now.err != nil {
			continue
		}
		for _, t := range p.now.tasks {
			if t != nil && t.request != nil && !t.aborted && mine(t.request) {
				if t.aborted = true; !t.recalled {
					p.now.abort(t)
				}
			}
		}
	}
	d.mu.Unlock()
	d.finish(over)
}

// Close implements block.Disk. Requests that no target takes are given up after a time.
func (d *Disk) Close() error {
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return nil
	}
	d.closed = true
	d.failHeld()
	d.review()
	late := time.AfterFunc(d.config.times.closing, func() { d.Abort(func(*block.Request) bool { return true }) })
	for d.active > 0 {
		d.idle.Wait()
	}
	late.Stop()
	d.mu.Unlock()
	d.stop()
	for _, p := range d.paths {
		p.logout()
	}
	d.work.Wait()
	return nil
}

// OnResize implements block.Resizer.
func (d *Disk) OnResize(f func()) {
	d.mu.Lock()
	d.resized = f
	d.mu.Unlock()
}

var (
	errOther    = errors.New("this path leads to another disk than before; nothing is sent by it")
	errNameless = errors.New("the unit has no name of its own, so nobody knows whether this path leads to the same one; give only one portal")
)

// known judges whether a path leads to the unit.
func (d *Disk) known(u *unit) error {
	switch old := &d.unit; {
	case old.info.Sector == 0:
		return nil
	case u.id != old.id || u.info.Sector != 0 && u.info.Sector != old.info.Sector:
		return errOther
	case u.id == "" && len(d.paths) > 1:
		return errNameless
	}
	return nil
}

// recognize takes a path that does no more than to tell who the unit is.
func (d *Disk) recognize(u *unit) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.unit.info.Sector == 0 {
		return errIdle // it does not say how large it is
	}
	return d.known(u)
}

// adopt takes what a path says about the unit.
func (d *Disk) adopt(u unit) error {
	d.mu.Lock()
	old := d.unit
	if err := d.known(&u); err != nil {
		d.mu.Unlock()
		return err
	}
	d.unit = u
	f := d.resized
	d.mu.Unlock()
	if f != nil && old.info.Size != u.info.Size {
		f()
	}
	return nil
}
