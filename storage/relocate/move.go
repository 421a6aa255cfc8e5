package relocate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// ErrClosed says that the disk's user has closed it during the move.
var ErrClosed = errors.New("the disk was closed")

// Move is a disk on its way to another backend.
type Move struct {
	// KeepEqual skips data that the destination already has, so that the destination keeps sharing it with its
	// snapshots. Set it before Copy.
	KeepEqual bool

	handle   *block.Handle
	from, to *block.Handle
	info     block.Info // of the source, at the start
	closed   atomic.Bool
	ranges   layer.RangeLock
	writes   chan struct{} // has an entry for each buffer of a mirrored write

	// failed ends, with the cause, when the destination is given up.
	failed context.Context
	fail   context.CancelCauseFunc

	mu      sync.Mutex // protects the fields below
	equal   bool       // both disks count
	only    block.Disk // the one that is left; it gets requests directly
	running map[*operation]struct{}
	idle    sync.Cond // nothing runs
}

// Check says why a disk cannot move to another one.
func Check(from, to block.Info) error {
	switch {
	case from.Sector != to.Sector:
		return fmt.Errorf("the disk has sectors of %d bytes and the destination of %d, which its guest would not understand: %w", from.Sector, to.Sector, block.ErrRange)
	case from.Size > to.Size:
		return fmt.Errorf("the disk has %d bytes and the destination only %d: %w", from.Size, to.Size, block.ErrRange)
	}
	return nil
}

// Start has the writes through a handle go to another disk too. No request may be in flight. Unless
// it fails, the move owns to: closing the handle closes both disks.
func Start(h, to *block.Handle) (*Move, error) {
	m := &Move{handle: h, to: Emulate(to), info: h.Info(), writes: make(chan struct{}, maxWrites), running: map[*operation]struct{}{}}
	if err := Check(m.info, to.Info()); err != nil {
		return nil, err
	}
	m.idle.L = &m.mu
	m.failed, m.fail = context.WithCancelCause(context.Background())
	if !h.Replace(func(old *block.Handle) block.Disk {
		m.from = old
		return (*mirror)(m)
	}) {
		return nil, ErrClosed
	}
	return m, nil
}

// Switch leaves the handle with the destination, and closes the source. It follows a Copy that has
// succeeded.
func (m *Move) Switch() error {
	err := m.end(m.to, m.from)
	if m.to.Info().Size != m.info.Size {
		m.handle.Resized()
	}
	return err
}

// Cancel leaves the handle with the source, and closes the destination.
func (m *Move) Cancel() error {
	m.mu.Lock()
	m.equal = false
	m.mu.Unlock()
	m.giveUp(context.Canceled)
	return m.end(m.from, m.to)
}

func (m *Move) end(kept, dropped *block.Handle) error {
	m.drain(kept)
	m.handle.Replace(func(*block.Handle) block.Disk { return kept })
	return dropped.Close()
}

// drain sends later requests to one disk, and waits for the earlier ones and the copy.
func (m *Move) drain(only block.Disk) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.only == nil {
		m.only = only
	}
	for len(m.running) > 0 {
		m.idle.Wait()
	}
}

// giveUp ends the use of the destination, unless both disks count. Nobody waits for it any longer.
func (m *Move) giveUp(cause error) (givenUp bool) {
	m.mu.Lock()
	if givenUp = !m.equal; givenUp {
		m.fail(cause)
	}
	m.mu.Unlock()
	if givenUp {
		m.abortCalls()
	}
	return givenUp
}

// abortCalls aborts the requests to both disks that are not wanted any more.
func (m *Move) abortCalls() {
	unwanted := func(r *block.Request) bool {
		c, ok := r.Done.(*call)
		return ok && c.move == m && c.unwanted()
	}
	m.from.Abort(unwanted)
	m.to.Abort(unwanted)
}
