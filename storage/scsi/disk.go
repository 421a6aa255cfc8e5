package scsi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// Disk is a LUN of a target.
type Disk struct {
	config Config
	policy policy
	life   context.Context // of the paths
	stop   context.CancelFunc
	work   sync.WaitGroup // the goroutines of the paths

	mu      sync.Mutex // protects the fields before fencing, ownership, the paths and their sessions
	paths   []*path    // only appended to
	portals int        // that the paths have
	lun     lunInfo
	waiting list // requests that no session has
	unused  list // free list
	active  int  // requests that have not completed
	closed  bool
	idle    sync.Cond // active is 0
	resized func()

	best          rank        // the best rank among the open paths; only paths of this rank take requests
	stalePaths    int         // paths that may have left stale writes
	blockedSince  time.Time   // since when reads or writes cannot be sent; zero if they can
	noPathTimer   *time.Timer // fails the waiting requests when that lasts too long
	noPathExpired bool        // it has lasted too long

	fencing longMutex     // one change or check of the reservation at a time; taken before mu
	audits  chan struct{} // wakes the auditor
	noAPTPL sync.Once     // logs that the target refuses APTPL
	ownership
}

var (
	_ block.Disk   = (*Disk)(nil)
	_ block.Waiver = (*Disk)(nil)
	_ block.Shared = (*Disk)(nil)
)

// Open logs in and returns the LUN as a disk. ctx bounds only the opening.
func Open(ctx context.Context, c Config) (*Disk, error) {
	d, err := newDisk(c)
	if err != nil {
		return nil, err
	}
	d.policy = failover{d}
	for _, p := range d.paths {
		if slices.Contains(c.Stale, p.portal) {
			p.markStale(unknownPort)
		}
	}
	if err := d.start(ctx); err != nil {
		return nil, err
	}
	return d, nil
}

// newDisk makes a disk that has no policy yet, and is not started.
func newDisk(c Config) (*Disk, error) {
	c.Timeouts = cmp.Or(c.Timeouts, DiskTimeouts)
	c.Aborts = cmp.Or(c.Aborts, new(block.AbortRecord))
	c.Sessions = cmp.Or(c.Sessions, 1)
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
	switch {
	case c.LUN > maxLUN:
		return nil, fmt.Errorf("%s: LUN %d, want one from 0 to %d", c.Name, c.LUN, maxLUN)
	case len(c.Portals) == 0:
		return nil, fmt.Errorf("%s: %w", c.Name, ErrNoPath)
	}
	if err := c.checkSessions(len(c.Portals)); err != nil {
		return nil, err
	}
	d := &Disk{config: c, fencing: newLongMutex(), audits: make(chan struct{}, 1)}
	d.idle.L = &d.mu
	d.paths = d.newPaths(c.Portals)
	return d, nil
}

// start opens all paths and returns when one is up. They start in order, each when the one before
// has failed or is slow, so that the first working path determines the LUN's identity. Further
// sessions of the portals follow when that is known.
func (d *Disk) start(ctx context.Context) error {
	always, stop := context.WithCancel(context.Background())
	d.life, d.stop = always, stop
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(always, cancel)
	found, tell := context.WithCancel(ctx)
	d.work.Go(func() { d.policy.auditor(always) })
	firsts, further := d.paths[:d.portals], d.paths[d.portals:]
	results := make(chan error, len(firsts))
	d.work.Go(func() {
		for _, p := range firsts {
			tried := make(chan struct{})
			d.work.Go(func() {
				s, err := p.open(ctx)
				if err == nil {
					tell()
				} else {
					err = fmt.Errorf("%s at %s: %w", d.config.Name, p.portal, err)
				}
				results <- err
				close(tried)
				p.maintain(always, s)
			})
			select {
			case <-found.Done():
			case <-tried:
			case <-time.After(d.config.Timeouts.Stagger):
			}
		}
	})
	var all []error
	for range firsts {
		err := <-results
		if err == nil {
			for _, p := range further {
				d.work.Go(func() { p.maintain(always, nil) })
			}
			return nil
		}
		all = append(all, err)
	}
	stop()
	d.mu.Lock()
	d.closed = true
	for _, p := range d.paths {
		if p.session != nil { // it came back while the last one was tried
			p.session.Fail(block.ErrGone)
		}
	}
	d.updatePaths()
	d.mu.Unlock()
	d.work.Wait()
	return errors.Join(all...)
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lun.info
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

// begin makes a task of a request, unless the request fails or needs no command.
func (d *Disk) begin(r *block.Request) (*task, error) {
	info := &d.lun.info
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
	more := t.prepare(&d.lun)
	err := d.policy.accept(t, more)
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
	t.err = cmp.Or(d.refusal(t.request), t.refused)
	if t.aborted {
		t.err = block.ErrAborted
	}
	if t.err != nil {
		return t
	}
	d.waiting.pushFront(t)
	d.wake()
	return nil
}

// wake wakes the senders of all sessions.
func (d *Disk) wake() {
	for _, p := range d.paths {
		if p.session != nil {
			p.session.more.Signal()
		}
	}
}

// recycle puts the task of a completed request on the free list.
func (d *Disk) recycle(t *task) {
	d.mu.Lock()
	*t = task{}
	d.unused.push(t)
	d.active--
	if d.active == 0 {
		d.idle.Broadcast()
	}
	d.mu.Unlock()
}

// finish completes tasks that have ended.
func (d *Disk) finish(over list) { d.finishIn(over, nil) }

func (d *Disk) finishIn(over list, b *burst.Burst) {
	for t := over.pop(); t != nil; t = over.pop() {
		t.finish(d, b)
	}
}

// Abort implements block.Disk.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	d.mu.Lock()
	over := d.waiting.take(func(t *task) bool { return mine(t.request) })
	for t := over.first; t != nil; t = t.next {
		t.err = block.ErrAborted
	}
	for _, p := range d.paths {
		if p.session == nil || p.session.err != nil {
			continue
		}
		for _, t := range p.session.tasks {
			if t != nil && t.request != nil && !t.aborted && mine(t.request) {
				t.aborted = true
				if !t.abortSent {
					p.session.abort(t)
				}
			}
		}
	}
	d.mu.Unlock()
	d.finish(over)
}

// NextData implements block.Disk. It knows no holes.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// Close implements block.Disk. Requests that the target does not complete are aborted after a
// timeout.
func (d *Disk) Close() error {
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return nil
	}
	d.closed = true
	d.failHeld()
	d.updatePaths()
	late := time.AfterFunc(d.config.Timeouts.Closing, func() { d.Abort(func(*block.Request) bool { return true }) })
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

// OnResize implements block.Disk.
func (d *Disk) OnResize(f func()) {
	d.mu.Lock()
	d.resized = f
	d.mu.Unlock()
}

var (
	errOtherLUN     = errors.New("this path leads to another disk than before; nothing is sent by it")
	errNoDesignator = errors.New("the LUN has no identifier in VPD page 83H, so its paths cannot be matched; give only one portal")
)

// checkIdentity checks that a path leads to the same LUN as before.
func (d *Disk) checkIdentity(u *lunInfo) error {
	switch old := &d.lun; {
	case old.info.Sector == 0:
		return nil
	case u.id != old.id || u.info.Sector != 0 && u.info.Sector != old.info.Sector:
		return errOtherLUN
	case u.id == "" && d.portals > 1:
		return errNoDesignator
	}
	return nil
}

// recognize checks an unavailable path, which reports only the LUN's identity.
func (d *Disk) recognize(u *lunInfo) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lun.info.Sector == 0 {
		return errPortUnavailable // the capacity is unknown
	}
	return d.checkIdentity(u)
}

// adopt stores the LUN's properties as a path reports them.
func (d *Disk) adopt(u lunInfo) error {
	d.mu.Lock()
	old := d.lun
	if err := d.checkIdentity(&u); err != nil {
		d.mu.Unlock()
		return err
	}
	d.lun = u
	f := d.resized
	d.mu.Unlock()
	if f != nil && old.info.Size != u.info.Size {
		f()
	}
	return nil
}
