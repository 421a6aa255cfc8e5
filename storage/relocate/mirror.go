package relocate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
)

// Both disks get a copy of a write's data, which its guest may change meanwhile.
const (
	maxWrites = 16
	maxWrite  = 128 << 10
)

// mirror is a Move as the disk behind its handle.
type mirror Move

// operation is a request of the disk's user, or the copy.
type operation struct {
	request *block.Request // under Move.mu; nil for the copy, and once it is aborted or done
	aborted <-chan struct{}
	abort   func()
}

// call is the Completer of a request to one of the disks.
type call struct {
	move    *Move
	op      *operation
	disk    *block.Handle
	request block.Request
	done    chan struct{}
}

func (c *call) Complete(*block.Request, bool) { close(c.done) }

func (c *call) unwanted() bool {
	select {
	case <-c.op.aborted:
		return true
	default:
		return c.disk == c.move.to && c.move.failed.Err() != nil
	}
}

// start submits a copy of a request.
func (m *Move) start(op *operation, d *block.Handle, r block.Request) *call {
	c := &call{move: m, op: op, disk: d, request: r, done: make(chan struct{})}
	c.request.Done, c.request.Layer = c, nil
	if c.unwanted() {
		c.request.Finish(block.ErrAborted, false)
		return c
	}
	d.Submit(0, []*block.Request{&c.request})
	if c.unwanted() { // the abort may have come before the disk had it
		m.abortCalls()
	}
	return c
}

func (c *call) wait() error {
	<-c.done
	return c.request.Err
}

// begin counts an operation, unless the move has ended: then it returns the disk that is left.
func (m *Move) begin(op *operation) (only block.Disk) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.only == nil {
		m.running[op] = struct{}{}
	}
	return m.only
}

func (m *Move) finish(op *operation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.running, op)
	if len(m.running) == 0 {
		m.idle.Broadcast()
	}
}

// current is the disk that is read.
func (m *mirror) current() block.Disk {
	m.mu.Lock()
	defer m.mu.Unlock()
	return cmp.Or(m.only, block.Disk(m.from))
}

func (m *mirror) Info() block.Info { return m.current().Info() }

// NextData implements block.Disk.
func (m *mirror) NextData(at uint64) (start, length uint64) { return m.current().NextData(at) }

// OnResize implements block.Disk.
func (m *mirror) OnResize(f func()) { m.from.OnResize(f) }

func (m *mirror) Submit(queue int, batch []*block.Request) {
	for i, r := range batch {
		if m.closed.Load() {
			r.Finish(block.ErrGone, false)
			continue
		}
		aborted := make(chan struct{})
		op := &operation{request: r, aborted: aborted, abort: func() { close(aborted) }}
		if only := (*Move)(m).begin(op); only != nil {
			only.Submit(queue, batch[i:])
			return
		}
		go block.Guarded(r, func() { r.Finish((*Move)(m).serve(op, r), false) })
	}
}

// Abort implements block.Disk.
func (m *mirror) Abort(mine func(*block.Request) bool) {
	m.mu.Lock()
	for op := range m.running {
		if op.request != nil && mine(op.request) {
			op.request = nil
			op.abort()
		}
	}
	only := m.only
	m.mu.Unlock()
	(*Move)(m).abortCalls()
	if only != nil {
		only.Abort(mine)
	}
}

func (m *mirror) Close() error {
	move := (*Move)(m)
	m.closed.Store(true)
	move.giveUp(ErrClosed)
	move.drain(m.from)
	return errors.Join(m.from.Close(), m.to.Close())
}

// serve carries out a request of the disk's user.
func (m *Move) serve(op *operation, r *block.Request) error {
	defer m.finish(op)
	info := m.from.Info()
	if err := info.Check(r); err != nil {
		return err
	}
	m.mu.Lock()
	equal := m.equal
	m.mu.Unlock()
	switch {
	case r.Op == block.Flush && equal:
		return m.both(op, *r)
	case r.Op == block.Flush || r.Op == block.Read || r.Length == 0:
		return m.start(op, m.from, *r).wait()
	}
	held := m.ranges.Acquire(r.Offset, r.Offset+r.Length-1, op.aborted)
	if held == nil {
		return block.ErrAborted
	}
	defer m.ranges.Release(held)
	if r.Op != block.Write {
		return m.both(op, *r)
	}
	select {
	case m.writes <- struct{}{}:
		defer func() { <-m.writes }()
	case <-op.aborted:
		return block.ErrAborted
	}
	buf, pieces := make([]byte, min(r.Length, maxWrite)), slices.Clone(r.Pieces)
	for done := uint64(0); done < r.Length; done += maxWrite {
		part := *r
		part.Offset, part.Length = r.Offset+done, min(r.Length-done, maxWrite)
		part.Pieces = [][]byte{buf[:part.Length]}
		pieces = gather(part.Pieces[0], pieces)
		if err := m.both(op, part); err != nil {
			return err
		}
	}
	return nil
}

// gather fills a buffer from pieces, and returns what is left of them.
func gather(buf []byte, pieces [][]byte) [][]byte {
	for len(buf) > 0 {
		n := copy(buf, pieces[0])
		buf, pieces[0] = buf[n:], pieces[0][n:]
		if len(pieces[0]) == 0 {
			pieces = pieces[1:]
		}
	}
	return pieces
}

// both sends a request to both disks.
func (m *Move) both(op *operation, r block.Request) error {
	source, destination := m.start(op, m.from, r), m.start(op, m.to, r)
	err, second := source.wait(), destination.wait()
	switch {
	case second == nil || r.Op == block.Discard: // which leaves the content undefined anyway
		return err
	case errors.Is(second, block.ErrAborted) && source.unwanted():
		return second
	case m.giveUp(fmt.Errorf("the destination: %s at byte %d: %w", r.Op, r.Offset, second)):
		return err
	}
	return cmp.Or(err, second)
}
