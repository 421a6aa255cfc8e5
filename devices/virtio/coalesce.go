package virtio

import (
	"sync/atomic"
	"time"

	"ringo/devices"
)

// Coalescing of notifications. A guest that forwards frames notifies for each of them. Once it has done so twice
// without halting, the event index is set ahead, and the queue is served at the first of three events: a
// batch is full, the vCPU halts, or coalesceTime has passed. So chains wait only while the guest has other work.
// suppress.go compares this with polling.

const (
	coalesceTime = time.Millisecond
	busyTurns    = 2
)

// coalescing is the state of a queue that batches its notifications.
type coalescing struct {
	turns atomic.Int32  // counts the turns since the last halt, up to busyTurns
	timer devices.Timer // made at its first use; Queue.serving guards it
}

// Coalesce asks a busy driver to notify only when it has made the given number of chains available. It must
// be the last call of a turn that has popped any chains.
func (q *Queue) Coalesce(chains int) {
	c := &q.coalescing
	if c.turns.Load() < busyTurns && c.turns.Add(1) < busyTurns {
		return
	}
	chains = min(chains, int(q.regs.size)/4)
	if chains < 2 || !q.suppress(uint16(chains-1)) {
		return
	}
	h := &q.device.host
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
