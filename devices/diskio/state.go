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

// Fields visits the scalars of a controller's state in their order, to save or to restore them.
type Fields struct {
	Encoder *snapshot.Encoder // nil to restore
	Decoder *snapshot.Decoder
}

// Visit saves or restores v, which points to a bool or an unsigned integer of a fixed size.
func (f Fields) Visit(name string, v any) {
	e, d := f.Encoder, f.Decoder
	switch v := v.(type) {
	case *bool:
		visit(f, name, v, e.Bool, d.Bool)
	case *uint8:
		visit(f, name, v, e.Uint8, d.Uint8)
	case *uint16:
		visit(f, name, v, e.Uint16, d.Uint16)
	case *uint32:
		visit(f, name, v, e.Uint32, d.Uint32)
	default:
		visit(f, name, v.(*uint64), e.Uint64, d.Uint64)
	}
}

func visit[T any](f Fields, name string, v *T, save func(string, T), restore func(string) T) {
	if f.Encoder != nil {
		save(name, *v)
	} else {
		*v = restore(name)
	}
}
