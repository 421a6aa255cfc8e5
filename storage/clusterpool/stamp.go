package clusterpool

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/layer"
)

// dropTimeout is how long a write that has failed on a leg waits until the cluster has dropped that.
const dropTimeout = 2 * time.Minute

// stamper keeps the headers of an owner's legs in line with the catalog. A dropped leg leaves the mirror
// only when the headers of the others say so, and so does no write that it lacks.
type stamper struct {
	set *legSet

	mu        oplock.Mutex // protects the fields below, and is held while headers are written
	last      *slab.LegHeader
	vm        Definition
	defined   slab.LogPosition // of vm
	opened    [2]string        // the last sealed definition that was decrypted, and its plaintext
	joining   *leg             // resynced, and named in the headers before the catalog has it
	completed bool             // a new volume has its content, which the headers say before the catalog does
	count     uint64
}

// begin reads the headers, and writes them unless they are known to be right. A leg that is not
// current may have a newer one, from a resync that was cut short.
func (t *stamper) begin(definition Definition) error {
	legs := t.set.list()
	headers := make([]*slab.LegHeader, len(legs))
	errs := layer.Parallel(len(legs), func(i int) (err error) {
		headers[i], err = readHeader(legs[i])
		return err
	})
	for i, err := range errs {
		if err != nil {
			if err := t.set.awaitDrop(legs[i], err); err != nil {
				return err
			}
		}
	}
	_, v, err := t.set.owner()
	if err != nil {
		return err
	}
	t.mu.Lock()
	first := cmp.Or(headers...)
	if first != nil {
		t.vm, t.defined = Definition{first.Definition, first.Identity}, first.Defined
	}
	if definition.Text != "" && t.set.manager.definitions.Load() == nil {
		if !slab.Fits(definition.Text) {
			definition = Definition{}
		}
		t.vm = t.stored(definition)
	}
	same := !slices.ContainsFunc(headers, func(h *slab.LegHeader) bool { return !reflect.DeepEqual(h, first) })
	t.last = nil
	if same && first != nil && first.Generation.Era == t.set.pool.Era && len(legs) == len(v.Legs) {
		t.last = first
	}
	t.mu.Unlock()
	return t.stamp()
}

// readHeader reads a leg's header, which must precede any write of it. The result is nil if the leg has no valid
// header, or a bad sector there. The next write then fills both slots from the catalog.
func readHeader(l *leg) (*slab.LegHeader, error) {
	h, err := l.slabs.ReadHeader()
	if errors.Is(err, slab.ErrNone) || errors.Is(err, slab.ErrDamaged) || errors.Is(err, block.ErrMedium) {
		return nil, nil
	}
	return h, err
}

// disown writes the header of the current legs to l; that header does not list l. The resync is about to make l a mix
// of old and new content, which no adoption may take for a copy.
func (t *stamper) disown(l *leg) error {
	if _, err := readHeader(l); err != nil {
		return err
	}
	t.mu.Lock()
	h := t.last
	t.mu.Unlock()
	if h == nil || slices.Contains(h.Current, l.number) {
		return errors.New("the headers of its current copies are not up to date")
	}
	return l.slabs.WriteHeader(h)
}

// join has the headers name a leg that is about to become current.
func (t *stamper) join(l *leg) error {
	t.mu.Lock()
	t.joining, t.last = l, nil
	t.mu.Unlock()
	return t.stamp()
}

// complete has the headers say that a new volume has its content. A rebuild finds it from then on.
func (t *stamper) complete() error {
	t.mu.Lock()
	t.completed = true
	t.mu.Unlock()
	return t.stamp()
}

// stamp writes the headers if the catalog has changed, and then removes the dropped legs.
func (t *stamper) stamp() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	set := t.set
	for {
		open := set.list() // before the catalog, which then knows them all
		_, v, err := set.owner()
		if err != nil {
			return err
		}
		t.followDefinition(v)
		h := &slab.LegHeader{
			Description: v.Description, Incomplete: v.Incomplete && !t.completed, Trashed: v.Trashed != 0, Unreadable: v.Unreadable,
			Definition: t.vm.Text, Identity: t.vm.Identity, Defined: t.defined,
		}
		var current, dropped []*leg
		for _, l := range open {
			if g := l.in(v); g == nil {
				dropped = append(dropped, l)
			} else if g.State == catalog.Current || l == t.joining {
				current, h.Current = append(current, l), append(h.Current, l.number)
			}
		}
		slices.Sort(h.Current)
		if again, err := t.write(h, current); err != nil {
			return err
		} else if again {
			continue
		}
		for _, l := range dropped {
			set.remove(l)
		}
		return nil
	}
}

// write writes a header to legs, unless they have it. If one fails, it is dropped, and the result says
// to begin again. The caller holds mu.
func (t *stamper) write(h *slab.LegHeader, legs []*leg) (again bool, err error) {
	if t.last != nil {
		h.Generation = t.last.Generation
		if reflect.DeepEqual(h, t.last) {
			return false, nil
		}
	}
	t.count++
	t.last, h.Generation = nil, slab.Generation{Era: t.set.pool.Era, Epoch: t.set.epoch.Load(), Count: t.count}
	errs := layer.Parallel(len(legs), func(i int) error { return legs[i].slabs.WriteHeader(h) })
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return true, t.set.awaitDrop(legs[i], errs[i])
	}
	t.last = h
	return false, nil
}

// drop takes a leg out of the mirror after a failed write. A nil leg is out already.
func (s *legSet) drop(l *leg, cause error) error {
	if l == nil {
		return nil
	}
	if err := s.awaitDrop(l, cause); err != nil {
		return err
	}
	return s.stamper.stamp()
}

// awaitDrop has the monitor drop a leg, and waits until the catalog says so. The last current leg stays.
func (s *legSet) awaitDrop(l *leg, cause error) error {
	l.setFailure(cause)
	s.manager.failures.Notify()
	ctx, cancel := context.WithTimeout(s.life, dropTimeout)
	defer cancel()
	err := s.manager.await(ctx, func(*catalog.State) (bool, error) {
		_, v, err := s.owner()
		if err != nil || l.in(v) == nil {
			return true, err
		}
		if l.in(v).State == catalog.Current && v.Count(catalog.Current) == 1 {
			l.setFailure(nil)
			return true, cause
		}
		return false, nil
	})
	if errors.Is(err, ErrUnavailable) {
		return cmp.Or(cause, err)
	}
	return err
}
