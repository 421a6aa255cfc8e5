package diskio

import (
	"slices"

	"ringo/snapshot"
)

// Save writes the unfinished commands of a paused queue: those to be posted, then those to be
// started again.
func (q *Queue) Save(e *snapshot.Encoder) {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	all := slices.Concat(q.done, q.ready, q.again, q.kept)
	for _, c := range q.commands[:q.made] {
		if c.flying { // on a frozen disk
			all = append(all, c)
		}
	}
	e.Uint32("commands", uint32(len(all)))
	for i, c := range all {
		e.Bool("done", i < len(q.done))
		e.Bytes("raw", c.Raw[:])
		e.Uint8("kind", c.Kind)
		e.Uint32("status", c.Status)
		e.Uint32("value", c.Value)
		e.Uint8("failure", uint8(c.Failure))
	}
}

// Restore reads what Save has written. apply makes that the state of the paused queue.
func (q *Queue) Restore(d *snapshot.Decoder) (apply func()) {
	n := d.Uint32("commands")
	if n > uint32(len(q.commands)) {
		d.Refuse("commands", "%d, and the queue has up to %d", n, len(q.commands))
		n = 0
	}
	all, done := make([]Saved, n), make([]bool, n)
	for i := range all {
		s := &all[i]
		done[i] = d.Bool("done")
		copy(s.Raw[:], d.Bytes("raw", len(s.Raw)))
		s.Kind = d.Uint8("kind")
		s.Status = d.Uint32("status")
		s.Value = d.Uint32("value")
		s.Failure = Failure(d.Uint8("failure"))
	}
	return func() {
		q.serving.Lock()
		defer q.serving.Unlock()
		q.mu.Lock()
		defer q.mu.Unlock()
		q.made = 0
		q.spare = nil
		q.ready = nil
		q.freed = nil
		q.again = nil
		q.kept = nil
		q.done = nil
		q.loan.Clear()
		for i := range all {
			c := q.newCommand()
			c.Saved = all[i]
			if done[i] {
				q.done = append(q.done, c)
			} else {
				q.again = append(q.again, c)
			}
		}
	}
}
