package vswitch

import (
	"slices"
	"sync"
	"sync/atomic"

	"ringo/network/ether"
)

// Tap sees the frames on a cable in both directions, as a capture on its other end would. So it sees what the switch then
// drops, and not what the switch has dropped on the way there.
type Tap interface {
	// See must not wait. Several goroutines may call it, also shortly after the tap was removed.
	See(batch []ether.Frame)
	// Unplugged says that the cable is gone for good.
	Unplugged()
}

// taps are the taps on one cable. Without any, they cost a batch one load.
type taps struct {
	list atomic.Pointer[[]Tap] // nil if empty; never changed, only replaced

	mu        sync.Mutex
	unplugged bool
}

// AddTap shows t the frames on the cable until remove is called.
func (all *taps) AddTap(t Tap) (remove func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.unplugged {
		t.Unplugged()
	}
	all.list.Store(new(append(slices.Clone(all.current()), t)))
	return func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		others := slices.DeleteFunc(slices.Clone(all.current()), func(o Tap) bool { return o == t })
		if len(others) == 0 {
			all.list.Store(nil)
			return
		}
		all.list.Store(&others)
	}
}

func (all *taps) current() []Tap {
	if list := all.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (all *taps) show(batch []ether.Frame) {
	if all.list.Load() != nil {
		all.showEach(batch)
	}
}

// showEach is apart from show, so that a cable without taps costs no call.
//
//go:noinline
func (all *taps) showEach(batch []ether.Frame) {
	for _, t := range all.current() {
		t.See(batch)
	}
}

func (all *taps) unplug() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.unplugged = true
	for _, t := range all.current() {
		t.Unplugged()
	}
}
