package output

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// Limits of what a Gate holds, in bytes.
const (
	maxFrames = 4 << 20   // further frames are dropped
	maxInput  = 256 << 10 // frames that reach a NIC during a checkpoint; further ones are dropped
	maxData   = 8 << 20   // data of Defer; further calls are dropped
	maxWrites = 8 << 20   // further writes wait for a later checkpoint

	itemCost = 128 // is counted for each frame or call besides its data
)

// ErrDiscarded means that the VM was powered off while output was held.
var ErrDiscarded = errors.New("the VM was powered off before its secondary acknowledged the output")

// Epoch numbers the intervals between checkpoints, from 1.
type Epoch uint64

// Gate holds the output of one VM. It is safe for concurrent use.
type Gate struct {
	engaged atomic.Bool // it tracks disk requests; written under mu
	holding atomic.Bool // written under mu
	pausing atomic.Bool // between BeginPause and EndPause

	releasing sync.Mutex // keeps the epochs in order; taken before mu

	mu       sync.Mutex
	holds    []*Hold
	disks    []*Disk
	open     *batch
	ended    []*batch // oldest first
	spare    *batch
	writes   []*request // that no checkpoint has copied yet, oldest first
	used     struct{ frames, data, writes int }
	shutDown bool
}

// batch is the output of one epoch.
type batch struct {
	epoch  Epoch
	frames frames
	links  []*Link // of each frame
	writes []*request
	calls  []func()
	data   int          // bytes that the calls keep
	waits  []chan error // of Commit
}

func (b *batch) isEmpty() bool {
	return len(b.links)+len(b.writes)+len(b.calls)+len(b.waits) == 0
}

// New returns a Gate that holds nothing.
func New() *Gate { return &Gate{open: &batch{epoch: 1}} }

// IsHolding reports whether output waits for a secondary.
func (g *Gate) IsHolding() bool { return g.holding.Load() }

// IsEngaged reports whether Engage was called since the Gate last had no Hold.
func (g *Gate) IsEngaged() bool { return g.engaged.Load() }

// Engage starts to track requests, before a Hold begins. The devices must be paused.
func (g *Gate) Engage() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.engaged.Store(true)
}

// BeginPause announces that the devices will be paused for a checkpoint: disks can be frozen, and
// incoming frames wait.
func (g *Gate) BeginPause() { g.pausing.Store(true) }

// EndPause is called when the devices run again.
func (g *Gate) EndPause() {
	g.pausing.Store(false)
	g.mu.Lock()
	disks := g.disks
	g.disks = nil
	g.mu.Unlock()
	for _, d := range disks {
		d.thaw()
	}
}

// Defer calls f when the output so far is released, or at once if nothing is held. f must not block. size is the memory
// that f keeps alive. If that would exceed the limit, f is dropped; with size 0 it never is.
func (g *Gate) Defer(size int, f func()) {
	if !g.lockIfHolding() {
		f()
		return
	}
	defer g.mu.Unlock()
	if g.shutDown || size > 0 && g.used.data+size > maxData {
		return
	}
	g.used.data += size + itemCost
	g.open.data += size + itemCost
	g.open.calls = append(g.open.calls, f)
	g.demand()
}

// Commit waits until the VM's present state can no longer be rolled back.
func (g *Gate) Commit(ctx context.Context) error {
	if !g.lockIfHolding() {
		return nil
	}
	done := make(chan error, 1)
	if g.shutDown {
		done <- ErrDiscarded
	} else {
		g.open.waits = append(g.open.waits, done)
		g.demand()
	}
	g.mu.Unlock()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// lockIfHolding reports whether output is held. If it is, mu is locked on return.
func (g *Gate) lockIfHolding() bool {
	if !g.holding.Load() {
		return false
	}
	g.mu.Lock()
	if g.holding.Load() {
		return true
	}
	g.mu.Unlock()
	return false
}

// demand asks every secondary's sender for a checkpoint. mu is held.
func (g *Gate) demand() {
	for _, h := range g.holds {
		h.Demand()
	}
}

// endEpoch ends the open epoch with the first n waiting writes. mu is held.
func (g *Gate) endEpoch(n int) Epoch {
	b := g.open
	b.writes = append(b.writes, g.writes[:n]...)
	g.writes = slices.Delete(g.writes, 0, n)
	epoch := b.epoch
	if !b.isEmpty() {
		g.ended = append(g.ended, b)
		g.open, g.spare = g.spare, nil
		if g.open == nil {
			g.open = new(batch)
		}
	}
	g.open.epoch = epoch + 1
	return epoch
}

// release lets out the output of all epochs that no Hold waits for.
func (g *Gate) release() {
	g.releasing.Lock()
	defer g.releasing.Unlock()
	for b := g.next(); b != nil; b = g.next() {
		b.sendFrames()
		submit(b.writes)
		for _, f := range b.calls {
			f()
		}
		for _, done := range b.waits {
			done <- nil
		}
		g.recycle(b)
	}
}

// next removes and returns the oldest epoch, if it may be released. When no Hold is left, it opens the Gate.
func (g *Gate) next() *batch {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shutDown {
		return nil
	}
	const all = Epoch(math.MaxUint64)
	upTo := all
	for _, h := range g.holds {
		if h.begun {
			upTo = min(upTo, h.acknowledged)
		}
	}
	if upTo == all && len(g.ended) == 0 {
		// Held frames and writes may be overtaken by new ones. Otherwise a guest that keeps sending would keep the Gate
		// holding for ever.
		g.holding.Store(len(g.open.calls) > 0)
		g.engaged.Store(g.engaged.Load() && len(g.holds) > 0)
		g.endEpoch(len(g.writes))
	}
	if len(g.ended) == 0 || g.ended[0].epoch > upTo {
		return nil
	}
	b := g.ended[0]
	g.ended = slices.Delete(g.ended, 0, 1)
	return b
}

// recycle keeps the buffers of a released epoch for a later one.
func (g *Gate) recycle(b *batch) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.used.frames -= b.frames.size()
	g.used.data -= b.data
	b.frames.reset()
	*b = batch{frames: b.frames, links: b.links[:0]}
	g.spare = b
	if !g.holding.Load() {
		g.spare = nil
	}
}

// ShutDown discards the held output, and all that follows it, when the VM is powered off. It has no
// effect on a Gate that is open.
func (g *Gate) ShutDown() {
	g.releasing.Lock()
	defer g.releasing.Unlock()
	g.mu.Lock()
	g.shutDown = true
	g.endEpoch(len(g.writes))
	discarded := g.ended
	g.ended = nil
	g.demand()
	g.mu.Unlock()
	for _, b := range discarded {
		abort(b.writes)
		for _, done := range b.waits {
			done <- ErrDiscarded
		}
	}
}
