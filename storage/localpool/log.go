package localpool

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/state"
)

const (
	// retryPause is the pause between two attempts to store a change while no disk accepts it.
	retryPause = 250 * time.Millisecond
	// slowDiskTime is how long a change may outlast its deadline. A hard disk with a full cache takes seconds to flush.
	slowDiskTime = 25 * time.Second
)

// log is the catalog.Log of a local pool.
type log struct {
	pool   *Pool
	mirror *state.Mirror

	writing oplock.Mutex // one save at a time; protects the fields below
	encoder encoder
	branch  uint64 // the branch that Env.Branched last reported

	mu     sync.Mutex // protects the fields below
	record record
	size   int // of the record, as weigh counts it
	newer  chan struct{}
	// saveTime is how long the disks took to store the record.
	saveTime time.Duration
	// waiting has the proposals for the next save. The goroutine of the first one makes that save.
	waiting []proposal
}

// State implements catalog.Log.
func (l *log) State() (*catalog.State, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.record.Catalog, l.newer
}

func (l *log) latest() record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.record
}

func (l *log) commitTime() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.saveTime
}

// Propose implements catalog.Log.
func (l *log) Propose(ctx context.Context, proposed *catalog.Change) error {
	if s, _ := l.State(); proposed.Enroll && len(s.Nodes) > 0 {
		return nil
	}
	// The state must share no memory with the caller.
	c := &catalog.Change{}
	text, err := json.Marshal(proposed)
	if err == nil {
		err = json.Unmarshal(text, c)
	}
	if err != nil {
		return err
	}
	c.From = catalog.LocalNode
	commit := func() error { return l.change(ctx, func(r *record) error { return l.apply(r, c) }) }
	if s, _ := l.State(); c.SizeLUN != nil && s.LUNs[c.SizeLUN.LUN] != nil && s.LUNs[c.SizeLUN.LUN].Adder != "" {
		return l.pool.admit(ctx, s.LUNs[c.SizeLUN.LUN], commit)
	}
	return commit()
}

func (l *log) apply(r *record, c *catalog.Change) error {
	if a := c.AddLUN; a != nil {
		r.nameDisks(map[catalog.ID]Disk{a.LUN.ID: {Name: a.LUN.Name}}, false)
	}
	if u := c.Update; u != nil && u.Grant != nil {
		if err := l.checkGrowth(); err != nil {
			return err
		}
		u.Grant.Avoid = l.pool.unreachable()
	}
	if lun := r.Catalog.LUNs[c.RemoveLUN]; lun != nil {
		if down := l.pool.unreachable(); lun.Adder == "" && !slices.ContainsFunc(r.disks(), func(o *catalog.LUN) bool { return o != lun && !slices.Contains(down, o.ID) }) {
			return fmt.Errorf("%s: %w: it is the only disk of pool %s that answers", lun, catalog.ErrInUse, lun.Pool)
		}
		r.ignore(lun.ID)
	}
	return r.Catalog.Apply(c)
}

// change applies edit to a copy of the record, stores the result, and publishes it. If no disk accepts it, change
// retries until ctx ends, as a cluster without quorum does.
//
// An attempt that is under way at the deadline gets slowDiskTime more. It would be stored anyway, so a caller that
// retried would only queue up behind it, and time out again.
func (l *log) change(ctx context.Context, edit func(*record) error) error {
	if ctx.Err() != nil {
		return l.errNotStored(ctx)
	}
	awaited, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	done := make(chan error, 1)
	go func() {
		for {
			err := l.commit(awaited, edit)
			if !errors.Is(err, clusterpool.ErrUnavailable) || !wait.Sleep(ctx, retryPause) {
				done <- err
				return
			}
		}
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		select {
		case err := <-done:
			return err
		case <-time.After(slowDiskTime):
		case <-l.pool.life.Done():
		}
	}
	return l.errNotStored(ctx)
}

func (l *log) errNotStored(ended context.Context) error {
	return fmt.Errorf("no disk of pool %s has stored the change: %w", l.pool.name, ended.Err())
}

var errClosed = errors.New("the pool is closed")

// proposal is one attempt to store an edit.
type proposal struct {
	ctx    context.Context
	edit   func(*record) error
	result chan error // has room for one
}

// commit makes one attempt. Edits that come while the disks are busy are stored together, since each save takes four
// flushes.
func (l *log) commit(ctx context.Context, edit func(*record) error) error {
	p := proposal{ctx, edit, make(chan error, 1)}
	l.mu.Lock()
	l.waiting = append(l.waiting, p)
	first := len(l.waiting) == 1
	l.mu.Unlock()
	if first {
		l.commitWaiting()
	}
	return <-p.result
}

// commitWaiting answers all proposals that wait when it gets its turn.
func (l *log) commitWaiting() {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	batch := l.waiting
	l.waiting = nil
	l.mu.Unlock()
	l.commitBatch(batch)
}

// commitBatch applies proposals in their order, stores the result, and answers them. The caller holds writing.
func (l *log) commitBatch(batch []proposal) {
	next := l.latest()
	refusals := make([]error, len(batch))
	for i, p := range batch {
		next, refusals[i] = l.edited(next, p)
	}
	var err error
	if slices.Contains(refusals, nil) {
		err = l.store(next)
	}
	for i, p := range batch {
		switch {
		case err == nil:
			p.result <- refusals[i]
		case errors.Is(err, clusterpool.ErrUnavailable) || len(batch) == 1:
			p.result <- err // a refusal too may rest on an edit that was not stored
		default: // some may fit by themselves
			l.commitBatch(batch[i : i+1])
		}
	}
}

// edited returns a record with a proposal's edit. After an error it returns the record as it was.
func (l *log) edited(r record, p proposal) (record, error) {
	if err := p.ctx.Err(); err != nil {
		return r, err
	}
	if l.pool.life.Err() != nil {
		return r, fmt.Errorf("%w: %w", clusterpool.ErrUnavailable, errClosed)
	}
	next := r
	next.Format = recordFormat
	next.Saved = time.Now().UTC().Truncate(time.Second)
	next.Catalog = r.Catalog.Snapshot()
	if err := p.edit(&next); err != nil {
		return r, err
	}
	return next, nil
}

// store writes a record to the disks, and publishes it. The caller holds writing.
func (l *log) store(next record) error {
	text, inflated, err := l.encoder.encode(&next)
	if err != nil {
		return err
	}
	if inflated > maxInflated { // it could not be read again
		return l.errFull(catalog.ErrInvalid)
	}
	l.mirror.SetCount(len(next.disks()))
	began := time.Now()
	switch err := l.mirror.Save(text); {
	case errors.Is(err, state.ErrTooMuch):
		return l.errFull(catalog.ErrInvalid)
	case err != nil:
		return fmt.Errorf("%w: pool %s: %w", clusterpool.ErrUnavailable, l.pool.name, err)
	}
	l.mu.Lock()
	close(l.newer)
	l.record, l.size, l.newer = next, weigh(len(text), inflated), make(chan struct{})
	l.saveTime = time.Since(began)
	l.mu.Unlock()
	if branch := l.mirror.Branch(); branch != l.branch && l.pool.env.Branched != nil {
		l.branch = branch
		l.pool.env.Branched(l.pool)
	}
	return nil
}

// settleTime is how long Close waits for a change that is being stored.
const settleTime = 5 * time.Second

// settle waits until no change is being stored. After settleTime it calls abort instead, and returns.
func (l *log) settle(abort func()) {
	idle := make(chan struct{})
	go func() {
		l.writing.Lock()
		defer l.writing.Unlock()
		close(idle)
	}()
	select {
	case <-idle:
	case <-time.After(settleTime):
		abort()
	}
}
