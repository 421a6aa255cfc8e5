package vswitch

import (
	"math"
	"runtime/debug"
	"sync/atomic"

	"ringo/network/ether"
)

// outlet is the way to a receiver. Senders go through it side by side; whoever
// closes it waits until the last one is out.
type outlet struct {
	to     ether.Port
	taps   *taps
	failed func(reason any, stack []byte)
	broken atomic.Bool  // the receiver has panicked
	inside atomic.Int64 // senders; far below 0 when closed
	empty  chan struct{}
}

const closed = math.MinInt64 / 2

func newOutlet(to ether.Port, taps *taps, failed func(any, []byte)) *outlet {
	return &outlet{to: to, taps: taps, failed: failed, empty: make(chan struct{}, 1)}
}

// Features returns what the receiver takes.
func (o *outlet) Features() ether.Features { return o.to.Features() }

// Send hands frames to the receiver, and none after close.
func (o *outlet) Send(batch []ether.Frame) (taken int) {
	returned := false
	defer func() {
		if !returned && o.failed != nil {
			o.catch(recover())
		} else {
			o.leave()
		}
	}()
	if o.inside.Add(1) > 0 && !o.broken.Load() {
		o.taps.show(batch)
		taken = o.to.Send(batch)
	}
	returned = true
	return taken
}

func (o *outlet) leave() {
	if o.inside.Add(-1) == closed {
		select {
		case o.empty <- struct{}{}:
		default: // one is enough
		}
	}
}

// catch keeps the receiver's panic from the sender, and leaves.
func (o *outlet) catch(reason any) {
	defer o.leave()
	if reason == nil {
		return
	}
	o.broken.Store(true)
	stack := debug.Stack()
	o.failed(reason, stack)
	if r, ok := o.to.(ether.Restarter); ok {
		r.Restart(reason, stack)
	}
}

// close returns when nobody is in the receiver's Send any more. It is called once,
// and not from within that Send.
func (o *outlet) close() {
	o.inside.Add(closed)
	for o.inside.Load() != closed {
		<-o.empty
	}
}
