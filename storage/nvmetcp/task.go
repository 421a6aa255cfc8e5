package nvmetcp

import (
	"errors"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// task is a request on one controller. It runs as one command after the other, each as long as the
// controller takes.
type task struct {
	command
	paths      *multipath
	controller *controller
	queue      *queue
	request    *block.Request
	sector     uint64
	done, step uint64 // bytes of the request: in earlier commands; in this one

	// The one range of Dataset Management, and the list that holds it.
	extent [16]byte
	pieces [1][]byte
}

// submit sends a request by one path, or fails it.
func (m *multipath) submit(r *block.Request) {
	m.mu.Lock()
	t, err := m.begin(r)
	m.mu.Unlock()
	if t == nil {
		r.Finish(err, false)
		return
	}
	t.queue = t.controller.pickQueue(r)
	t.queue.tasks.Add(1)
	t.issue(cursor{pieces: r.Pieces})
}

// begin makes a task of a request, unless the request fails or needs no command. m is locked.
func (m *multipath) begin(r *block.Request) (t *task, err error) {
	info := &m.ns.info
	switch err := info.Check(r); {
	case m.closed:
		return nil, block.ErrGone
	case err != nil:
		return nil, err
	case r.Op == block.Discard && !info.Discard, r.Op == block.WriteZeroes && !info.Zeroes:
		return nil, block.ErrUnsupported
	case r.Op != block.Flush && r.Length == 0:
		return nil, nil
	}
	c := m.pick(m.mode.needsKey(r.Op))
	if c == nil {
		return nil, block.ErrNotSent
	}
	if last := len(m.unused) - 1; last >= 0 {
		t, m.unused = m.unused[last], m.unused[:last]
	} else {
		t = new(task)
	}
	t.paths = m
	t.controller = c
	t.request = r
	t.sector = uint64(info.Sector)
	m.active++
	return t, nil
}

// issue submits the next command. data is the rest of the request's.
func (t *task) issue(data cursor) {
	const fua, unmap, deallocate, maxBlocks = 1 << 30, 1 << 25, 1 << 2, 1 << 16
	r, c := t.request, t.controller
	id, first, left := c.config.Namespace, (r.Offset+t.done)/t.sector, r.Length-t.done
	ranged := func(opcode byte, flags uint32) entry {
		if r.FUA && r.Op != block.Read {
			flags |= fua
		}
		return newEntry(opcode, id, uint32(first), uint32(first>>32), flags|uint32(t.step/t.sector-1))
	}
	t.command = command{owner: t, urgent: r.Priority, maxRetries: busyRetries}
	if t.paths.mode.repeats() {
		t.maxRetries, t.costly = errorRetries, changesData(r.Op)
	}
	switch r.Op {
	case block.Read, block.Write:
		t.step = min(left, uint64(c.transfer))
		t.data, t.length, t.out = data, uint32(t.step), r.Op == block.Write
		t.entry = ranged(opRead, 0)
		if t.out {
			t.entry[0] = opWrite
		}
	case block.WriteZeroes:
		var flags uint32
		if r.Unmap {
			flags = unmap
		}
		t.step = min(left, c.zeroBytes, maxBlocks*t.sector)
		t.entry = ranged(opWriteZeroes, flags)
	case block.Discard:
		t.step = min(left, c.discardBlocks*t.sector)
		le.PutUint32(t.extent[4:], uint32(t.step/t.sector))
		le.PutUint64(t.extent[8:], first)
		t.pieces[0] = t.extent[:]
		t.data, t.length, t.out = cursor{pieces: t.pieces[:]}, uint32(len(t.extent)), true
		t.entry = newEntry(opDataset, id, 0, deallocate)
	case block.Flush:
		t.step, t.entry = left, newEntry(opFlush, id)
	}
	if !t.queue.submit(&t.command) {
		t.err = block.ErrNotSent
		t.ended(nil)
	}
}

// ended goes on with the next command, or completes the request.
func (t *task) ended(b *burst.Burst) {
	m, r, err := t.paths, t.request, t.err
	if t.damaged {
		m.mu.Lock()
		m.penalize(t.controller, errDigest)
		m.mu.Unlock()
	}
	if err != nil {
		err = t.failed()
	} else {
		t.done += t.step
		if t.done < r.Length {
			t.issue(t.rest)
			return
		}
	}
	t.queue.tasks.Add(-1)
	*t = task{}
	b.Finish(r, err)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unused = append(m.unused, t)
	m.active--
	if m.active == 0 {
		m.idle.Broadcast()
	}
}

// failed notes what a failure says of the path, and returns the request's error.
func (t *task) failed() error {
	m, c := t.paths, t.controller
	s, _ := t.err.(status)
	fenced := errors.Is(t.err, block.ErrFenced)
	again := s.pathError() || s != 0 && t.again
	m.mu.Lock()
	switch {
	case again:
		m.penalize(c, fmt.Errorf("a command has failed with the status %03XH", uint16(s)))
	case t.err == block.ErrUnanswered && changesData(t.request.Op):
		if quiet := c.quietAt(); quiet.After(m.quiet) {
			m.quiet = quiet
		}
	case s.inaccessible():
		c.access = inaccessible
	case fenced && c.host == m.host:
		m.setKeyed(false)
	}
	m.mu.Unlock()
	if s.inaccessible() || fenced {
		c.recheck.raise()
		m.mode.changed()
	}
	if again {
		return retryable{s}
	}
	if errors.Is(t.err, block.ErrNotSent) && (t.done > 0 || t.retries > 0) { // it has had an effect
		return block.ErrUnanswered
	}
	return t.err
}

func changesData(op block.Op) bool { return op != block.Read && op != block.Flush }
