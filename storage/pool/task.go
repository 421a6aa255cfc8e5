package pool

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"ringo/internal/panics"
	"ringo/storage/block"
	"ringo/storage/layer"
)

// tasks is the slow path of a volume. Each request has a goroutine, so one that
// waits for space holds up only those for the same extents.
type tasks struct {
	disk *Disk
	jobs layer.Gate // of the tasks' own I/O

	mu      sync.Mutex // protects the fields below
	running map[*task]struct{}
	closed  bool
	closing chan struct{} // closed with it
	idle    sync.Cond     // nothing runs
}

// task is a request on the slow path, or the I/O of an administrator's operation.
type task struct {
	disk    *Disk
	request *block.Request // under tasks.mu; nil once it may be completed
	queue   int
	stop
	cancelled bool // under tasks.mu
	entered   bool // the pool's flow counts it
}

// stop ends waits. Its channels may be nil.
type stop struct {
	cancel  chan struct{} // closed by Abort: ends all waits
	closing chan struct{} // closed by Close: ends the waits for space and for Thaw
}

func newTasks(d *Disk) *tasks {
	ts := &tasks{disk: d, running: map[*task]struct{}{}, closing: make(chan struct{})}
	ts.idle.L = &ts.mu
	return ts
}

// add has a request carried out.
func (ts *tasks) add(queue int, r *block.Request) {
	t := &task{disk: ts.disk, request: r, queue: queue, stop: stop{make(chan struct{}), ts.closing}}
	ts.mu.Lock()
	closed := ts.closed
	if !closed {
		ts.running[t] = struct{}{}
	}
	ts.mu.Unlock()
	if closed {
		r.Finish(block.ErrGone, false)
		return
	}
	go ts.run(t, r)
}

// growStack gives a new goroutine the stack for a write or a commit at once. Otherwise it is copied
// several times with all its frames, which is more work than the request.
//
//go:noinline
func growStack(index int) byte {
	if index == 0 { // always, so the frame is never cleared
		return 0
	}
	var frame [stackBytes]byte
	frame[index] = 1
	return frame[index/2]
}

const stackBytes = 6 << 10 // so that it has 8 KiB

func (ts *tasks) run(t *task, r *block.Request) {
	growStack(0)
	err := contain(func() error { return t.serve(r) })
	if errors.Is(err, errPanic) {
		ts.disk.closed.Store(true)
	}
	ts.mu.Lock()
	t.request = nil
	ts.mu.Unlock()
	if contain(func() error {
		r.Finish(err, false)
		return nil
	}) != nil {
		ts.disk.closed.Store(true)
	}
	ts.mu.Lock()
	defer ts.mu.Unlock()
	delete(ts.running, t)
	if len(ts.running) == 0 {
		ts.idle.Broadcast()
	}
}

var errPanic = fmt.Errorf("%w: internal error", block.ErrGone)

// contain turns a panic into an error.
func contain(f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			panics.Report(cause)
			panics.Escalate(cause)
			err = fmt.Errorf("%w: %v", errPanic, cause)
		}
	}()
	return f()
}

// abort aborts requests wherever they wait: here, on the disk, or on the base.
func (ts *tasks) abort(mine func(*block.Request) bool) {
	ts.mu.Lock()
	for t := range ts.running {
		if t.request != nil && !t.cancelled && mine(t.request) {
			t.cancelled = true
			close(t.cancel)
		}
	}
	ts.mu.Unlock()
	aborted := func(r *block.Request) bool { return r.Done.(*taskIO).task.err() != nil }
	for _, below := range []block.Disk{ts.disk.pool.below, ts.disk.pool.base()} {
		ts.disk.gate.Abort(below, mine)
		ts.jobs.Abort(below, aborted)
	}
}

// close refuses new requests, waits for the others, and reports whether it is the first call. Requests
// that wait for space or for Thaw fail.
func (ts *tasks) close() bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	open := !ts.closed
	ts.closed = true
	if open {
		close(ts.closing)
	}
	for len(ts.running) > 0 {
		ts.idle.Wait()
	}
	return open
}

// err is block.ErrAborted once the task is cancelled.
func (t *task) err() error {
	select {
	case <-t.cancel:
		return block.ErrAborted
	default:
		return nil
	}
}

// enter waits until the task may use the disk.
func (t *task) enter() error {
	var err error
	if e := t.disk.pool.elastic; e != nil {
		err = e.flow.enter(t.stop)
	}
	t.entered = err == nil
	return err
}

func (t *task) leave() {
	if e := t.disk.pool.elastic; t.entered && e != nil {
		e.flow.leave()
	}
	t.entered = false
}

// grow waits for space. The pool can be frozen meanwhile.
func (t *task) grow(size uint64) error {
	t.leave()
	err := t.disk.pool.grower.grow(size, t.stop)
	return cmp.Or(t.enter(), err)
}

// serve carries out a request.
func (t *task) serve(r *block.Request) error {
	d, p := t.disk, t.disk.pool
	defer t.leave()
	switch {
	case d.closed.Load():
		return block.ErrGone
	case r.Op == block.Flush:
		if err := t.enter(); err != nil {
			return err
		}
		return t.flush()
	case r.Op == block.Read:
		if err := t.enter(); err != nil {
			return err
		}
		return t.do(&block.Request{Op: r.Op, Offset: r.Offset, Length: r.Length, Pieces: r.Pieces, Priority: r.Priority}, d.mapRead)
	case r.Length == 0:
		return p.writable()
	}
	if err := t.settle(); err != nil {
		return err
	}
	if err := t.change(r); err != nil {
		return err
	}
	if r.FUA {
		return t.flush()
	}
	p.commits.commitIfBacklogged()
	return nil
}

// settle begins the first generation of the journal since the pool was opened.
func (t *task) settle() error {
	p := t.disk.pool
	needed := func() bool { return p.elastic != nil && !p.elastic.flow.settled.Load() }
	if !needed() {
		return nil
	}
	if err := t.enter(); err != nil {
		return err
	}
	defer t.leave()
	return t.await(background(func() error { return p.commits.commitElastic(needed) }))
}

// flush makes the volume's earlier writes stable, and its map. The task has entered.
func (t *task) flush() error {
	d, p := t.disk, t.disk.pool
	if p.commits.unstable(d) { // a commit begins with a flush
		return t.await(background(p.commits.commitShared))
	}
	return t.do(&block.Request{Op: block.Flush}, func(j *layer.Job, _ *block.Request) { j.To(p.below, 0, 0) })
}

// background runs a commit, which serves other requests too and is never aborted.
func background(f func() error) <-chan error {
	done := make(chan error, 1)
	go func() {
		growStack(0)
		done <- contain(f)
	}()
	return done
}

// await waits for background, unless the task is cancelled.
func (t *task) await(done <-chan error) error {
	select {
	case err := <-done:
		return err
	case <-t.cancel:
		return block.ErrAborted
	}
}

// taskIO is the Completer of requests that a task waits for.
type taskIO struct {
	completions
	task *task
}

// do carries out a request whose parts place makes.
func (t *task) do(r *block.Request, place func(*layer.Job, *block.Request)) error {
	return t.start(place, r)()
}

// start submits requests, and returns a function that waits for them.
func (t *task) start(place func(*layer.Job, *block.Request), list ...*block.Request) (wait func() error) {
	if err := t.err(); err != nil {
		return func() error { return err }
	}
	io := &taskIO{make(completions, len(list)), t}
	// The task holds the disk's gate itself, since a panic below never ends a job.
	release, submitted := t.disk.gate.Hold(), false
	defer func() {
		if !submitted {
			release()
		}
	}()
	b := layer.Begin(&t.disk.tasks.jobs, t.queue)
	for _, r := range list {
		r.Done = io
		j := b.Job(r)
		place(j, r)
		b.Add(j)
	}
	b.End()
	if t.err() != nil { // the abort may have come before the disk had them
		t.disk.Abort(func(*block.Request) bool { return false })
	}
	submitted = true
	return func() error {
		defer release()
		return io.wait(len(list))
	}
}
