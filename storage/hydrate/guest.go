package hydrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/storage/block"
)

const (
	// maxWorkers is how many of a guest's requests for missing segments are served at once. The others wait in a
	// list, so a guest's queue depth costs neither goroutines nor buffers.
	maxWorkers = 8
	// fetchSize is the most that a worker fetches at once.
	fetchSize = 512 << 10

	// A miss starts the fetch of up to readAheadSize bytes within readAheadWindow behind it.
	maxReadAheads   = 4
	readAheadSize   = 1 << 20
	readAheadWindow = 4 << 20
)

// operation is a guest's request that cannot go straight to the volume.
type operation struct {
	request *block.Request
	since   time.Time
	cancel  context.CancelFunc // set once a worker has it
}

// enqueue takes a request that does not pass.
func (d *Disk) enqueue(r *block.Request) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.life.Err() != nil:
		return block.ErrGone
	case r.Op == block.Flush:
		d.awaitCommit(r)
		return nil
	}
	d.queued = append(d.queued, &operation{request: r, since: time.Now()})
	if d.workers < maxWorkers {
		d.workers++
		d.running.Go(d.work)
	}
	return nil
}

// work serves requests until none is queued.
func (d *Disk) work() {
	for {
		ctx, o := d.nextOperation()
		if o == nil {
			return
		}
		err := d.serve(ctx, o.request)
		if complete, err := d.endOperation(ctx, o, err); complete {
			o.request.Finish(err, false)
		}
	}
}

// nextOperation returns nil, and ends the worker's count, if none is queued.
func (d *Disk) nextOperation() (ctx context.Context, o *operation) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.queued) == 0 {
		d.workers--
		return nil, nil
	}
	o = d.queued[0]
	d.queued[0] = nil
	d.queued = d.queued[1:]
	d.served = append(d.served, o)
	ctx, o.cancel = context.WithCancel(d.life)
	return ctx, o
}

// endOperation returns a request's result, unless the request has to wait for a commit.
func (d *Disk) endOperation(ctx context.Context, o *operation, err error) (complete bool, _ error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	defer o.cancel()
	d.served = slices.DeleteFunc(d.served, func(other *operation) bool { return other == o })
	needsCommit := err == nil && o.request.FUA && o.request.Op != block.Read
	switch {
	case ctx.Err() != nil && (err != nil || needsCommit):
		return true, block.ErrAborted
	case needsCommit:
		d.awaitCommit(o.request)
		return false, nil
	}
	return true, err
}

func (d *Disk) serve(ctx context.Context, r *block.Request) error {
	m := d.segments
	touched, covered := m.touched(r.Offset, r.Length), m.covered(r.Offset, r.Length)
	// FUA is left out, since the commit that follows flushes the volume.
	below := &block.Request{Op: r.Op, Offset: r.Offset, Length: r.Length, Pieces: r.Pieces, Unmap: r.Unmap}

	if r.Op == block.Read {
		d.readAhead(touched)
		if err := d.demand(ctx, touched); err != nil {
			return err
		}
		return do(ctx, d.Below, below)
	}

	// A discard may leave anything in its range, so a segment that it covers in part can stay missing.
	if r.Op != block.Discard {
		for _, edge := range []uint64{touched.first, touched.end - 1} {
			if edge >= covered.first && edge < covered.end {
				continue
			}
			if err := d.demand(ctx, run{edge, edge + 1}); err != nil {
				return err
			}
		}
	}
	return d.locked(ctx, touched, func() error {
		if err := do(ctx, d.Below, below); err != nil {
			return err
		}
		m.add(covered)
		m.owed.Add(1)
		return nil
	})
}

// demand makes segments present for a guest that waits.
func (d *Disk) demand(ctx context.Context, wanted run) error {
	m := d.segments
	if m.present.all(wanted) {
		return nil
	}
	defer d.pacer.guestWaits()()
	for {
		missing := m.present.gap(wanted, m.segmentsIn(fetchSize))
		if missing.empty() {
			return nil
		}
		if err := d.fetch(ctx, missing, nil); errors.Is(err, ErrDamaged) {
			return fmt.Errorf("%w: %w", block.ErrMedium, err)
		} else if err != nil {
			return err
		}
	}
}

// readAhead starts to fetch what follows a read of missing segments. It skips what is being fetched already, so a
// sequential reader that catches up with one fetch starts the next.
func (d *Disk) readAhead(read run) {
	if d.onDemand {
		return
	}
	m := d.segments
	size := m.segmentsIn(readAheadSize)
	window := run{read.end, min(read.end+size, m.segments())}
	if read.first > 0 && m.present.all(run{read.first - 1, read.first}) { // the guest seems to read sequentially
		window.end = min(read.end+m.segmentsIn(readAheadWindow), m.segments())
	}
	for !window.empty() {
		missing := m.present.gap(window, size)
		if missing.empty() {
			return
		}
		if d.startReadAhead(missing) {
			window.first = missing.end
		} else {
			window.first = missing.first + 1
		}
	}
}

// startReadAhead fetches a run in the background, unless it is locked or enough of such fetches are under way.
func (d *Disk) startReadAhead(r run) bool {
	select {
	case d.readAheads <- struct{}{}:
	default:
		return false
	}
	held := d.locks.TryAcquire(r.first, r.end-1)
	if held == nil {
		<-d.readAheads
		return false
	}
	d.running.Go(func() {
		defer func() { <-d.readAheads }()
		defer d.locks.Release(held)
		_ = d.fill(d.life, r, nil) // whoever needs these segments tries again, and gets the error
	})
	return true
}

// awaitCommit has a request completed by a commit that begins from now on. The caller holds mu.
func (d *Disk) awaitCommit(r *block.Request) {
	d.toCommit = append(d.toCommit, r)
	if !d.committing {
		d.committing = true
		d.running.Go(d.commitForGuest)
	}
}

// commitForGuest commits until no request waits. Requests that arrive during one commit share the next.
func (d *Disk) commitForGuest() {
	for d.beginCommit() {
		err := d.segments.commit(d.life, d.Below)
		d.mu.Lock()
		done := d.inCommit
		d.inCommit = nil
		d.mu.Unlock()
		for _, r := range done {
			r.Finish(err, false)
		}
	}
}

func (d *Disk) beginCommit() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.inCommit, d.toCommit = d.toCommit, nil
	d.committing = len(d.inCommit) > 0
	return d.committing
}
