package pvscsi

import (
	"math/bits"
	"sync/atomic"

	"ringo/devices"
	"ringo/memory"
	"ringo/snapshot"
)

var schema = snapshot.Schema{Name: "pvscsi", Version: 1}

// Schema names the saved state.
func (a *Adapter) Schema() snapshot.Schema { return schema }

// scalars is the saved state besides the command's arguments, the rings, the units and the unfinished commands.
type scalars struct {
	command               command
	fetched, posted, told uint32
	causes, mask          uint32
	halted, full          bool
	resetting             bool
	reset                 reset
}

func (s *scalars) visit(f devices.Fields) {
	f.Visit("command", &s.command.code)
	f.Visit("command-status", &s.command.status)
	f.Visit("fetched", &s.fetched)
	f.Visit("posted", &s.posted)
	f.Visit("told", &s.told)
	f.Visit("causes", &s.causes)
	f.Visit("mask", &s.mask)
	f.Visit("halted", &s.halted)
	f.Visit("full", &s.full)
	f.Visit("resetting", &s.resetting)
	f.Visit("reset-scope", (*uint8)(&s.reset.scope))
	f.Visit("reset-target", &s.reset.target)
}

// savedRing is one of the adapter's rings.
type savedRing struct {
	ring      *atomic.Pointer[ring]
	entrySize uint32
}

func (a *Adapter) savedRings() [3]savedRing {
	return [...]savedRing{{&a.requests, requestSize}, {&a.completions, completionSize}, {&a.messages, messageSize}}
}

// Save writes the state of a paused adapter.
func (a *Adapter) Save(e *snapshot.Encoder) error {
	a.commanding.Lock()
	defer a.commanding.Unlock()
	a.mu.Lock()
	s := scalars{
		command: a.command, fetched: a.fetched.Load(), posted: a.posted.Load(), told: a.told.Load(),
		causes: a.causes, mask: a.mask, halted: a.halted.Load(), full: a.full.Load(),
	}
	a.mu.Unlock()
	if x := a.resetting.Load(); x != nil {
		s.resetting, s.reset = true, *x
	}
	s.visit(devices.Fields{Encoder: e})
	e.Bytes("arguments", a.command.arguments[:a.command.received])
	for _, x := range a.savedRings() {
		r := x.ring.Load()
		if r == nil {
			r = &ring{}
		}
		e.Uint64("ring-words", uint64(r.words))
		e.Uint8("ring-size", uint8(len(r.pages)))
		e.Uint64s("ring-pages", r.pages)
	}
	a.bus.Save(e)
	a.queue.Save(e)
	return e.Err()
}

// Restore takes back the state of an adapter with the same units.
func (a *Adapter) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	var s scalars
	s.visit(devices.Fields{Decoder: d})
	s.command.received = uint16(copy(s.command.arguments[:], d.Bytes("arguments", maxArgumentBytes)))
	var rings [3]*ring
	for i, x := range a.savedRings() {
		rings[i] = restoreRing(d, x.entrySize)
	}
	restoreBus, restoreCommands := a.bus.Restore(d), a.queue.Restore(d)
	if err := d.Done(); err != nil {
		return err
	}
	a.commanding.Lock()
	defer a.commanding.Unlock()
	restoreBus()
	restoreCommands()
	for i, x := range a.savedRings() {
		x.ring.Store(rings[i])
	}
	a.take(&s)
	return nil
}

// restoreRing returns nil for a ring that is not set up.
func restoreRing(d *snapshot.Decoder, entrySize uint32) *ring {
	r := &ring{words: memory.GPA(d.Uint64("ring-words")), entrySize: entrySize}
	pages := d.Uint8("ring-size")
	if pages > maxRingPages || bits.OnesCount8(pages) > 1 || r.words%4 != 0 {
		d.Refuse("ring-size", "a ring of %d pages cannot have its indexes at %#x", pages, r.words)
	}
	r.pages = make([]uint64, pages)
	d.Uint64s("ring-pages", r.pages)
	if pages == 0 {
		return nil
	}
	return r
}

func (a *Adapter) take(s *scalars) {
	a.command = s.command
	a.fetched.Store(s.fetched)
	a.posted.Store(s.posted)
	a.told.Store(s.told)
	a.halted.Store(s.halted)
	a.full.Store(s.full)
	a.resetting.Store(nil)
	if s.resetting {
		a.resetting.Store(&s.reset)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.causes, a.mask = s.causes, s.mask
	a.intx.Force(s.causes&s.mask != 0)
}
