package virtio

import (
	"sync/atomic"
	"time"

	"ringo/devices"
	"ringo/memory"
)

// Coalescing of notifications. A guest that forwards frames notifies for each of them. Once it has done so twice
// without halting, the event index is set ahead, and the queue is served at the first of three events: a
// batch is full, the vCPU halts, or coalesceTime has passed. So chains wait only while the guest has other work.
//
// It is for driver VMs. Polling (poll.go) ends whenever a vCPU loses its CPU, which theirs do to each thread
// that receives their frames.

const (
	coalesceTime = time.Millisecond
	busyTurns    = 2
)

// coalescing is a queue's part of this.
type coalescing struct {
	turns atomic.Int32  // since the last halt, up to busyTurns
	timer devices.Timer // made at its first use; Queue.serving guards it
}

// Coalesce asks a busy driver to notify only when it has made so many more chains available. It is
// the last call of a turn that has popped some.
func (q *Queue) Coalesce(chains int) {
	c := &q.coalescing
	if c.turns.Load() < busyTurns && c.turns.Add(1) < busyTurns {
		return
	}
	if chains = min(chains, int(q.regs.size)/4); chains < 2 || q.device.Features()&FeatureEvent == 0 {
		return
	}
	section, ok := q.in.TryOpen()
	if !ok {
		return
	}
	q.ring.postpone(q.in, uint16(chains-1))
	h := &q.device.host
	h.Memory.Leave(section)
	if c.timer == nil {
		c.timer = h.Meter.NewTask(h.Clock, q.serve)
	}
	c.timer.Reset(coalesceTime)
}

// Halted serves what Coalesce has deferred. The vCPU that fills the queue calls it when it halts.
func (q *Queue) Halted() {
	if c := &q.coalescing; c.turns.Load() != 0 && c.turns.Swap(0) == busyTurns {
		q.stopCoalescing()
		q.serve()
		c.turns.CompareAndSwap(1, 0)
	}
}

func (q *Queue) stopCoalescing() {
	q.serving.Lock()
	defer q.serving.Unlock()
	if t := q.coalescing.timer; t != nil {
		t.Stop()
	}
}

func (r *packed) postpone(w *memory.Windows, n uint16) {
	r.armed = r.next
	r.armed.advance(n, r.size)
	w.At(areaDevice).Store32(0, r.armed.bits()|eventDesc<<16)
}

func (r *split) postpone(w *memory.Windows, n uint16) {
	r.armed = r.next + n
	w.At(areaDevice).Store16(ringStart+8*uint64(r.size), r.armed)
}
