package diskio

import (
	"slices"
	"time"

	"ringo/memory"
	"ringo/storage/block"
)

// A turn ends after this much. The command that passes a limit is finished, and the rest deferred.
const (
	turnWork   = 1024     // a command costs 4, and 1 more for every 4 pieces
	turnBytes  = 64 << 20 // of requests, since a disk in memory does them on this thread
	turnFrames = 32 << 20 // that the VM gains, and that have to be zeroed
)

// waitTime is when a command whose outcome was Wait is prepared again.
const waitTime = 5 * time.Millisecond

// Serve takes a turn, and submits all its requests together. The caller works for this guest
// alone.
func (q *Queue) Serve() {
	q.serving.Lock()
	defer q.serving.Unlock()
	if !q.engine.running.Load() || q.engine.broken.Load() || !q.begin() {
		return
	}
	space := q.engine.host.Memory
	work, bytes, frames := 0, uint64(0), space.Used()
	batch, blocked := q.batch[:0], false
	for {
		if work >= turnWork || bytes >= turnBytes || int64(space.Used()-frames) > turnFrames {
			q.Later()
			break
		}
		var c *Command
		if c, blocked = q.next(); c == nil {
			break
		}
		outcome := q.prepare(c)
		if outcome == NoQuota {
			break
		}
		work += 4 + c.Work
		if outcome == Submit {
			if c.Op == block.Flush {
				c.Backend.Flushes()
			}
			batch = append(batch, &c.Request)
			work, bytes = work+len(c.Pieces)/4, bytes+c.Length
		}
	}
	q.batch = batch
	if len(batch) != 0 {
		q.flying.Add(int32(len(batch)))
		q.submit(batch)
	}
	q.end(blocked)
}

// submit gives each disk its run of the batch.
func (q *Queue) submit(batch []*block.Request) {
	if q.shared == nil {
		q.backend.Disk.Submit(q.number, batch)
		return
	}
	for len(batch) > 0 {
		to, n := q.commands[batch[0].Tag].Backend, 1
		for n < len(batch) && q.commands[batch[n].Tag].Backend == to {
			n++
		}
		to.Disk.Submit(q.number, batch[:n])
		batch = batch[n:]
	}
}

// begin takes over what other threads have left for this turn; false if there must be none yet.
func (q *Queue) begin() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.blocked = q.stale != 0; q.blocked {
		return false
	}
	q.spare, q.freed = append(q.spare, q.freed...), q.freed[:0]
	if len(q.again) != 0 {
		q.ready, q.again = append(q.ready, q.again...), q.again[:0]
	}
	q.inTurn = true
	return true
}

// end posts what has finished during the turn.
func (q *Queue) end(blocked bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.inTurn, q.blocked = false, blocked
	q.post()
	if blocked && (len(q.freed) != 0 || q.loan.Owes() && !q.Busy()) {
		q.unblock()
	}
}

// next is a command to prepare, or nil. blocked says that one may be there, but has to wait for
// the end of another.
func (q *Queue) next() (c *Command, blocked bool) {
	if q.loan.Owes() && !q.afford() {
		return nil, true
	}
	if len(q.ready) != 0 {
		c = q.ready[0]
		q.ready = slices.Delete(q.ready, 0, 1)
		return c, false
	}
	if len(q.spare) == 0 {
		if q.made == len(q.commands) {
			return nil, true
		}
		q.spare = append(q.spare, q.newCommand())
	}
	c = q.spare[len(q.spare)-1]
	c.Saved, c.Progress, c.Cursor = Saved{}, 0, 0
	if !q.model.Fetch(c) {
		return nil, false
	}
	q.spare = q.spare[:len(q.spare)-1]
	return c, false
}

func (q *Queue) newCommand() *Command {
	c := &Command{queue: q}
	c.Done, c.Tag = (*completer)(q), uint64(q.made)
	q.commands[q.made] = c
	q.made++
	return c
}

// prepare has the Model prepare a command, and puts it where its outcome says.
func (q *Queue) prepare(c *Command) Outcome {
	c.Op = block.Read
	c.Offset = 0
	c.Length = 0
	c.FUA = false
	c.Unmap = false
	c.Step = 0
	c.Work = 0
	c.Backend = q.backend
	outcome := q.model.Prepare(c)
	q.charge(c)
	if outcome == Submit {
		c.pins.Settle(q.engine.host.Memory)
		c.flying = true
		return outcome
	}
	c.unpin()
	q.mu.Lock()
	defer q.mu.Unlock()
	switch outcome {
	case Done:
		q.done = append(q.done, c)
	case Wait:
		q.keep(c, waitTime)
	case NoQuota:
		q.ready = slices.Insert(q.ready, 0, c)
	default:
		q.freed = append(q.freed, c)
	}
	return outcome
}

// Later schedules a turn on a goroutine of the VM. Any thread may call it, with any lock held.
func (q *Queue) Later() { q.task.Reset(0) }

// deferred is the turn that Later schedules.
func (q *Queue) deferred() {
	q.populate()
	q.Serve()
}

// populate waits for the page that Post has missed. If that is evicted again, Post misses it again.
func (q *Queue) populate() {
	q.mu.Lock()
	page, missed := q.writer.page, q.writer.missed
	q.writer.missed = false
	q.mu.Unlock()
	if !missed {
		return
	}
	if err := q.engine.host.Memory.Demand(page, memory.Read|memory.Write); err != nil {
		q.model.Fail(err)
	}
}
