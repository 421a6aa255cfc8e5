package hydrate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/storage/block"
)

const (
	// CopyHeap is the memory of a Copy, and so what it has in flight while no guest waits.
	CopyHeap = 16 << 20
	// wideSize is the size of a fetch while no guest waits.
	wideSize = 2 << 20
	// commitInterval bounds the work that a power cut undoes.
	commitInterval = 10 * time.Second
)

// ErrClosed ends a Copy whose disk is closed.
var ErrClosed = errors.New("the volume was closed")

// copier is one pass over the missing segments.
type copier struct {
	*Disk
	checkRoom func() error
	fail      context.CancelCauseFunc
	fetches   sync.WaitGroup
	slots     chan struct{} // a semaphore for fetches
	turn      oplock.Mutex  // the copy has one write in flight, so a guest's request waits behind one at most
}

// Copy fetches all missing segments, and stores the map. While the source is away it waits. It skips damaged segments,
// and then fails with ErrDamaged at the end. checkRoom is asked before each fetch, and ends the copy by an error.
//
// After any error Copy can be called again. Calls must not overlap.
func (d *Disk) Copy(ctx context.Context, checkRoom func() error) error {
	if !d.enter() {
		return ErrClosed
	}
	defer d.running.Done()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	defer context.AfterFunc(d.life, func() { fail(ErrClosed) })()

	m := d.segments
	c := &copier{Disk: d, checkRoom: checkRoom, fail: fail, slots: make(chan struct{}, CopyHeap/max(wideSize, m.Segment))}
	c.run(ctx)
	if ctx.Err() == nil {
		c.failOn(m.commit(ctx, d.Below))
	}
	switch {
	case d.life.Err() != nil:
		return ErrClosed
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case m.stored.all(m.whole()):
		return nil
	}
	at, _ := m.bytesOf(m.stored.gap(m.whole(), 1))
	status := d.Status()
	return fmt.Errorf("%d KiB cannot be restored, the first at byte %d: %w", (status.Size-status.Present)>>10, at, status.Damage)
}

func (c *copier) failOn(err error) {
	if err != nil {
		c.fail(err)
	}
}

// run returns when each segment is present or has proved damaged, or when ctx has ended.
func (c *copier) run(ctx context.Context) {
	m := c.segments
	passing, endPass := context.WithCancel(ctx)
	var committer sync.WaitGroup
	committer.Go(func() {
		for wait.Sleep(passing, commitInterval) {
			if !m.isStored() {
				c.failOn(m.commit(ctx, c.Below))
			}
		}
	})
	for rest := m.whole(); ctx.Err() == nil; {
		rest.first = m.present.find(rest, false)
		if rest.empty() {
			break
		}
		next, err := c.advance(ctx, rest)
		c.failOn(err)
		rest.first = next
	}
	c.fetches.Wait()
	endPass()
	committer.Wait()
}

// advance takes care of the first segments of rest, and returns where to go on.
func (c *copier) advance(ctx context.Context, rest run) (next uint64, err error) {
	m := c.segments
	at := rest.first * m.Segment
	var data uint64
	err = outlast(ctx, func() (err error) {
		data, err = c.source.NextData(ctx, at)
		return c.noteSource(ctx, err)
	})
	if errors.Is(err, ErrDamaged) { // the fetch finds out which segments that affects
		data = at
	} else if err != nil {
		return 0, err
	}
	if hole := m.covered(at, min(max(data, at), m.Size)-at); !hole.empty() {
		return hole.end, c.locked(ctx, hole, func() error { return c.fillHole(ctx, hole) })
	}

	if err := c.checkRoom(); err != nil {
		return 0, err
	}
	select {
	case c.slots <- struct{}{}:
	case <-ctx.Done():
		return 0, block.ErrAborted
	}
	size, end, err := c.pacer.admit(ctx)
	if err != nil {
		return 0, err
	}
	// A fetch ends at a multiple of its size, so that it fills the pool's extents whole.
	count := m.segmentsIn(size)
	span := run{rest.first, min(rest.first-rest.first%count+count, rest.end)}
	c.fetches.Go(func() {
		defer func() { <-c.slots }()
		defer end()
		c.failOn(c.fetchSound(ctx, span))
	})
	return span.end, nil
}

// fillHole makes segments present for which the source has only zeroes. The caller holds their range lock.
func (c *copier) fillHole(ctx context.Context, hole run) error {
	m := c.segments
	for {
		missing := m.present.gap(hole, math.MaxUint64)
		if missing.empty() {
			return nil
		}
		at, length := m.bytesOf(missing)
		if err := c.clear(ctx, at, length); err != nil {
			return err
		}
		m.add(missing)
		hole.first = missing.end
	}
}

// fetchSound fetches those segments of a span that are not damaged.
func (c *copier) fetchSound(ctx context.Context, span run) error {
	err := c.fetch(ctx, span, &c.turn)
	if !errors.Is(err, ErrDamaged) {
		return err
	}
	for at := span.first; at < span.end; at++ {
		if err := c.fetch(ctx, run{at, at + 1}, &c.turn); err != nil && !errors.Is(err, ErrDamaged) {
			return err
		}
	}
	return nil
}
