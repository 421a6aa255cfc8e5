package burst

import (
	"slices"
	"sync"

	"ringo/storage/block"
)

// Burst is a series of completions on one goroutine, which does not block until End. The nil Burst
// stands for a single completion.
type Burst struct{ deferred []Signaler }

// Completer is a block.Completer that takes part in bursts. CompleteIn is Complete with a Burst, which
// may be nil and must not be kept.
type Completer interface {
	CompleteIn(r *block.Request, b *Burst)
}

// Signaler shows its user the completions that it has held back. Others may have shown them meanwhile.
type Signaler interface{ Signal() }

var bursts = sync.Pool{New: func() any { return new(Burst) }}

// Begin starts a burst.
func Begin() *Burst { return bursts.Get().(*Burst) }

// Finish completes a request with a result. b may be nil.
func (b *Burst) Finish(r *block.Request, err error) {
	r.Err = err
	if b != nil {
		if c, ok := r.Done.(Completer); ok {
			c.CompleteIn(r, b)
			return
		}
	}
	r.Done.Complete(r, false)
}

// Defer has End call s, once.
func (b *Burst) Defer(s Signaler) {
	if !slices.Contains(b.deferred, s) {
		b.deferred = append(b.deferred, s)
	}
}

// End sends the deferred signals. The caller must not use b afterwards.
func (b *Burst) End() {
	for _, s := range b.deferred {
		s.Signal()
	}
	clear(b.deferred)
	b.deferred = b.deferred[:0]
	bursts.Put(b)
}

// FinishAll completes requests, which have their Err set, as one burst.
func FinishAll(batch []*block.Request) {
	var b *Burst
	if len(batch) > 1 {
		b = Begin()
		defer b.End()
	}
	for _, r := range batch {
		b.Finish(r, r.Err)
	}
}

// Series is the bursts of a goroutine that receives from a stream. The zero Series is ready.
type Series struct{ open *Burst }

// Burst returns the open burst, or begins one.
func (s *Series) Burst() *Burst {
	if s.open == nil {
		s.open = Begin()
	}
	return s.open
}

// End ends the open burst, if there is one. The goroutine calls it before it waits, and before it exits.
func (s *Series) End() {
	if b := s.open; b != nil {
		s.open = nil
		b.End()
	}
}
