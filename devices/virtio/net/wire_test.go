package net_test

import (
	"slices"
	"sync"

	"ringo/network/ether"
)

// end is one end of a wire: what it sends goes to whoever is connected at the
// other.
type end struct {
	takes ether.Features

	mu      sync.Mutex
	peer    *end
	to      ether.Port
	down    bool
	changed func()
	sent    [][]byte // copies, of an end without a peer
	offload []ether.Offload
}

var everything = ether.Features{Checksum: true, TCP4: true, TCP6: true, UDP: true, MTU: 1500}

// wire makes two ends.
func wire() (a, b *end) {
	a, b = &end{takes: everything}, &end{takes: everything}
	a.peer, b.peer = b, a
	return a, b
}

func (e *end) Features() ether.Features { return e.takes }

func (e *end) Send(batch []ether.Frame) int {
	if e.peer != nil {
		return e.peer.receive(batch)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, f := range batch {
		e.sent = append(e.sent, slices.Concat(f.Pieces...))
		e.offload = append(e.offload, f.Offload)
	}
	return len(batch)
}

// receive delivers frames to the device at this end.
func (e *end) receive(batch []ether.Frame) int {
	e.mu.Lock()
	to := e.to
	e.mu.Unlock()
	if to == nil {
		return 0
	}
	return to.Send(batch)
}

func (e *end) Connect(to ether.Port) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.to = to
}

func (e *end) Up() bool          { return !e.down }
func (e *end) OnChange(f func()) { e.changed = f }
func (e *end) Close() error      { return nil }
