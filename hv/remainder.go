package hv

import (
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/memory"
)

// Remainder is the source side of post-copy: the pages that the destination fetches after the
// switchover. The VM stays frozen meanwhile.
type Remainder struct {
	departure *Departure
	ranges    []memory.Range
	committed atomic.Bool
	done      chan struct{}
	once      sync.Once // closes done
}

// Postpone switches a migration to post-copy, after its first round. Copy then sends only disks, and
// once the VM is frozen it leaves the dirty pages to the Remainder.
func (d *Departure) Postpone() *Remainder {
	r := &Remainder{departure: d, done: make(chan struct{})}
	d.remainder.Store(r)
	return r
}

// add takes dirty pages. Those that were given back, and those of ROM and video memory, are sent at once.
func (r *Remainder) add(c *copier, g memory.GPA, n uint64) (err error) {
	for n > 0 && err == nil {
		size, held := c.space.Stretch(g, n)
		switch {
		case !c.space.PostCopy().MayBeRemote(g):
			err = c.memory(g, size)
		case !held:
			err = c.to.ZeroMemory(g, size)
		default:
			r.ranges = append(r.ranges, memory.Range{GPA: g, Size: size})
		}
		g, n = g+memory.GPA(size), n-size
	}
	return err
}

// Ranges are the pages, in ascending order, after the last Copy.
func (r *Remainder) Ranges() []memory.Range { return r.ranges }

// ReadAt reads pages as they were when the VM was frozen. It fails once the VM has resumed or is off.
func (r *Remainder) ReadAt(p []byte, g memory.GPA) error {
	d := r.departure
	if err := d.board.space.ReadAt(p, g); err != nil {
		return err
	}
	if d.ended.Load() {
		return fmt.Errorf("VM %s: %w: it is no longer frozen", d.vm.cfg.Name, ErrState)
	}
	return nil
}

// Commit says that the VM never runs here again. Its NICs leave their networks, so that its
// neighbours find it elsewhere, and Stop is refused until Close.
func (r *Remainder) Commit() error {
	d := r.departure
	return d.vm.operate("move", func() error {
		if r.committed.Swap(true) || d.vm.board != d.board {
			return nil
		}
		return d.board.unplug()
	})
}

// Committed reports whether Commit was called. r may be nil.
func (r *Remainder) Committed() bool { return r != nil && r.committed.Load() }

// Close says that the destination needs no more pages.
func (r *Remainder) Close() { r.once.Do(func() { close(r.done) }) }

// Done is closed by Close.
func (r *Remainder) Done() <-chan struct{} { return r.done }

// needed refuses to free the memory of a board, which may be nil, from which another node still fetches.
func (b *board) needed() error {
	if b == nil || b.departure.Load() == nil {
		return nil
	}
	r := b.departure.Load().remainder.Load()
	if !r.Committed() {
		return nil
	}
	select {
	case <-r.done:
		return nil
	default:
		return fmt.Errorf("VM %s: cannot stop: %w: it runs on another node, which still fetches its memory", b.vm.cfg.Name, ErrMoving)
	}
}
