package diskio

import (
	"iter"
	"slices"

	"ringo/storage/block"
)

// Disks are the disks that share a queue, such as those of a SCSI bus.
type Disks interface {
	Disks() iter.Seq[block.Disk]
}

// NewSharedQueue adds a queue whose Model chooses the Backend of each request among some disks.
func (e *Engine) NewSharedQueue(m Model, disks Disks, depth int) *Queue {
	q := e.NewQueue(m, Backend{}, 0, depth)
	q.shared = disks
	return q
}

// Unfinished calls f for each command that is fetched and not posted. done says that it only waits to be posted. f may
// change the command's Saved fields, and must not call the queue.
func (q *Queue) Unfinished(f func(c *Command, done bool)) {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range q.done {
		f(c, true)
	}
	for _, c := range slices.Concat(q.ready, q.again, q.kept) {
		f(c, false)
	}
	for _, c := range q.commands[:q.made] {
		if c.flying && !c.stale {
			f(c, false)
		}
	}
}

// Hasten ends the waits of the commands that match, so that they are prepared again soon. It aborts their requests, and
// does not wait for those: it has to be called again while Unfinished lists one of the commands.
func (q *Queue) Hasten(match func(*Command) bool) {
	var flying []uint64
	q.serving.Lock()
	q.mu.Lock()
	for _, c := range q.commands[:q.made] {
		if c.flying && match(c) {
			flying = append(flying, c.Tag)
		}
	}
	q.mu.Unlock()
	if len(flying) != 0 { // no turn can give the tags to other commands meanwhile
		q.abortWhere(func(r *block.Request) bool { return q.owns(r) && slices.Contains(flying, r.Tag) })
	}
	q.serving.Unlock()

	q.mu.Lock()
	q.kept = slices.DeleteFunc(q.kept, func(c *Command) bool {
		if !match(c) {
			return false
		}
		q.again = append(q.again, c)
		return true
	})
	q.mu.Unlock()
	q.Later()
}

// RecallAll calls Recall of each disk that is a block.Recaller.
func RecallAll(disks iter.Seq[block.Disk], mine func(*block.Request) bool) {
	for d := range disks {
		if r, ok := d.(block.Recaller); ok {
			r.Recall(mine)
		}
	}
}

// FreezeAll freezes the disks of one device, and reports whether the pause is for a checkpoint. They are behind the same
// gate of their VM, so they all give the same answer.
func FreezeAll(disks iter.Seq[block.Disk]) (frozen bool) {
	for d := range disks {
		if f, ok := d.(block.Freezer); !ok || !f.Freeze() {
			return false
		}
		frozen = true
	}
	return frozen
}
