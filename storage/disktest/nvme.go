package disktest

import (
	"sync"
	"time"

	"ringo/storage/block"
)

// NVMe is the model disk of the benchmarks, for simulated time. A read takes 80 µs and any other command 20. Its
// controller needs 1 µs for a command, reads 6 GB/s and writes 3.
type NVMe struct {
	block.Disk      // has the content
	NoZeroes   bool // it has no WriteZeroes
	// Void lets timed requests have no effect on Disk.
	Void bool

	mu    sync.Mutex
	timed bool
	idle  time.Time // of the controller
	moved uint64    // bytes
}

// SetTimed has requests take their time, or none. It returns the bytes that timed ones have moved since its last call.
func (d *NVMe) SetTimed(timed bool) (moved uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	moved, d.moved, d.timed = d.moved, 0, timed
	return moved
}

// Info implements block.Disk.
func (d *NVMe) Info() block.Info {
	info := d.Disk.Info()
	info.Zeroes = info.Zeroes && !d.NoZeroes
	return info
}

// Submit implements block.Disk.
func (d *NVMe) Submit(queue int, batch []*block.Request) {
	d.mu.Lock()
	if !d.timed {
		d.mu.Unlock()
		d.Disk.Submit(queue, batch)
		return
	}
	defer d.mu.Unlock()
	for _, r := range batch {
		latency, busy := 20*time.Microsecond, time.Duration(0)
		switch r.Op {
		case block.Read:
			latency, busy, d.moved = 80*time.Microsecond, time.Duration(r.Length/6), d.moved+r.Length
		case block.Write:
			busy, d.moved = time.Duration(r.Length/3), d.moved+r.Length
		}
		d.idle = time.Now().Add(max(time.Until(d.idle), 0) + max(busy, time.Microsecond))
		time.AfterFunc(time.Until(d.idle)+latency, func() {
			if d.Void {
				r.Finish(nil, false)
			} else {
				d.Disk.Submit(queue, []*block.Request{r})
			}
		})
	}
}
