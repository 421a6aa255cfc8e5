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
	preCopy   *preCopy
	ranges    []memory.Range
	committed atomic.Bool
	done      chan struct{}
	once      sync.Once // closes done
}

// StartPostCopy switches a migration to post-copy, after its first round. Copy then sends only disks, and
// once the VM is frozen it leaves the dirty pages to the Remainder.
func (s *MigrationSource) StartPostCopy() *Remainder {
	r := &Remainder{preCopy: &s.preCopy, done: make(chan struct{})}
	s.preCopy.remainder.Store(r)
	return r
}

// add records dirty pages for post-copy. Discarded pages, ROM and video memory are sent at once instead.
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

// Ranges returns the remaining pages in ascending order, after the last Copy.
func (r *Remainder) Ranges() []memory.Range { return r.ranges }

// ReadAt reads pages as they were when the VM was frozen. It fails once the VM has resumed or is off.
func (r *Remainder) ReadAt(p []byte, g memory.GPA) error {
	source := r.preCopy
	if err := source.board.space.ReadAt(p, g); err != nil {
		return err
	}
	if source.ended.Load() {
		return fmt.Errorf("VM %s: %w: it is no longer frozen", source.vm.Name(), ErrState)
	}
	return nil
}

// Commit records that the VM never runs here again. Its NICs are disconnected, so that its
// neighbours reach it at the destination, and Stop is refused until Close.
func (r *Remainder) Commit() error {
	source := r.preCopy
	return source.vm.operate("move", func() error {
		if r.committed.Swap(true) || source.vm.board != source.board {
			return nil
		}
		return source.board.unplug()
	})
}

// Committed reports whether Commit was called. r may be nil.
func (r *Remainder) Committed() bool { return r != nil && r.committed.Load() }

// Close records that the destination needs no more pages.
func (r *Remainder) Close() { r.once.Do(func() { close(r.done) }) }

// Done is closed by Close.
func (r *Remainder) Done() <-chan struct{} { return r.done }

// needed returns an error while another node still fetches memory from the board, which may be nil.
func (b *board) needed() error {
	if b == nil || b.migration.Load() == nil {
		return nil
	}
	r := b.migration.Load().remainder.Load()
	if !r.Committed() {
		return nil
	}
	select {
	case <-r.done:
		return nil
	default:
		return fmt.Errorf("VM %s: cannot stop: %w: it runs on another node, which still fetches its memory", b.vm.Name(), ErrMoving)
	}
}
