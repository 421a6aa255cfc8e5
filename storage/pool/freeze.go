package pool

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/internal/oplock"
	"ringo/storage/block"
)

var errAbandoned = fmt.Errorf("%w: this node has given up the storage pool", block.ErrGone)

// Modes of an elastic pool.
const (
	running   = iota
	draining  // Freeze waits for running changes; new requests wait
	frozen    // commits wait too
	abandoned // for good
)

// flow admits the requests of an elastic pool.
type flow struct {
	readOnly bool
	mode     atomic.Int32 // changed under mu
	settled  atomic.Bool  // the journal's generation is one that this pool may append to
	ended    chan struct{}
	freezing oplock.Mutex // serializes Freeze and Thaw

	mu     sync.Mutex // protects the fields below
	active int        // changes that may write
	idle   sync.Cond  // active is 0, or the pool is abandoned
	thawed chan struct{}
}

func (f *flow) init(readOnly, settled bool) {
	f.readOnly, f.ended, f.idle.L = readOnly, make(chan struct{}), &f.mu
	f.settled.Store(settled && !readOnly)
}

// passes reports whether a request for mapped extents can go straight to the disk.
func (f *flow) passes(op block.Op) bool {
	return f.mode.Load() == running && (op != block.Write || f.settled.Load())
}

// err says why the pool takes no changes.
func (f *flow) err() error {
	switch {
	case f.mode.Load() == abandoned:
		return errAbandoned
	case f.readOnly:
		return fmt.Errorf("the storage pool: %w", block.ErrReadOnly)
	}
	return nil
}

// set changes the mode, unless the pool is abandoned.
func (f *flow) set(mode int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch before := f.mode.Load(); {
	case before == abandoned || before == mode:
		return
	case mode == abandoned:
		close(f.ended)
		f.idle.Broadcast()
	case mode == running:
		close(f.thawed)
	case before == running:
		f.thawed = make(chan struct{})
	}
	f.mode.Store(mode)
}

// enter waits until the pool runs, and counts a change until leave.
func (f *flow) enter(s stop) error {
	for {
		f.mu.Lock()
		mode, thawed := f.mode.Load(), f.thawed
		if mode == running {
			f.active++
		}
		f.mu.Unlock()
		switch mode {
		case running:
			return nil
		case abandoned:
			return errAbandoned
		}
		select {
		case <-thawed:
		case <-f.ended:
		case <-s.cancel:
			return block.ErrAborted
		case <-s.closing:
			return block.ErrGone
		}
	}
}

// tryEnter is enter without the wait.
func (f *flow) tryEnter() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mode.Load() != running {
		return false
	}
	f.active++
	return true
}

func (f *flow) leave() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.active--
	if f.active == 0 {
		f.idle.Broadcast()
	}
}

func (f *flow) awaitThaw() error {
	err := f.enter(stop{})
	if err == nil {
		f.leave()
	}
	return err
}

// drain admits no more changes, and waits for those that run.
func (f *flow) drain() {
	f.set(draining)
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.active > 0 && f.mode.Load() != abandoned {
		f.idle.Wait()
	}
}

// Freeze waits for the requests in flight, except those that wait for Grow, and commits the journal
// if it lacks changes. Then an elastic pool writes nothing until Thaw, not even in Close, and
// requests wait. After an error the pool is not frozen.
func (p *Pool) Freeze() error {
	if p.elastic == nil {
		return errors.New("only an elastic storage pool can be frozen")
	}
	f := &p.elastic.flow
	f.freezing.Lock()
	defer f.freezing.Unlock()
	if f.mode.Load() == frozen {
		return nil
	}
	p.quiesce()
	defer p.grower.announce()
	p.commits.mu.Lock()
	defer p.commits.mu.Unlock()
	var err error
	if f.mode.Load() == abandoned {
		err = errAbandoned
	} else if !f.readOnly {
		err = p.commits.writeElastic()
	}
	if err != nil {
		p.resume()
		return err
	}
	f.set(frozen)
	return nil
}

// quiesce holds new requests, and waits for those in flight and for the discards. The caller holds flow.freezing.
func (p *Pool) quiesce() {
	p.elastic.flow.drain()
	p.meta.locked(p.trimmer.pause)
	p.merger.awaitRequests()
}

// Thaw ends Freeze. No other node may have written the pool meanwhile.
func (p *Pool) Thaw() {
	if p.elastic != nil {
		p.elastic.flow.freezing.Lock()
		defer p.elastic.flow.freezing.Unlock()
		p.resume()
	}
}

func (p *Pool) resume() {
	p.elastic.flow.set(running)
	p.meta.locked(func() {
		p.trimmer.paused = p.elastic.flow.mode.Load() == abandoned
		p.trimmer.start()
		if p.elastic.flow.settled.Load() {
			p.merger.start()
		}
	})
}

// Abandon has an elastic pool submit nothing to its disk ever again. Waiting and later requests
// fail with block.ErrGone. It does not wait for requests that the disk has. Close frees the memory.
func (p *Pool) Abandon() {
	if p.elastic != nil {
		p.elastic.flow.set(abandoned)
		p.meta.locked(func() { p.trimmer.paused = true })
	}
}

// guardedDisk is the disk of an elastic pool. It stops operations halfway when that is abandoned.
type guardedDisk struct {
	block.Disk
	flow *flow
}

func (g *guardedDisk) Submit(queue int, batch []*block.Request) {
	if g.flow.mode.Load() != abandoned {
		g.Disk.Submit(queue, batch)
		return
	}
	for _, r := range batch {
		r.Finish(errAbandoned, false)
	}
}
