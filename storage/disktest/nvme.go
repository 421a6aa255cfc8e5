package disktest

import (
	"sync"
	"time"

	"ringo/storage/block"
)

// NVMe is the model disk of the benchmarks, for simulated time. A read takes 80 µs and any other command 20 µs. Its
// controller needs 1 µs for a command, reads 6 GB/s and writes 3 GB/s.
type NVMe struct {
	block.Disk      // stores the content
	NoZeroes   bool // do not offer WriteZeroes
	// Void completes timed requests without passing them to Disk.
	Void bool

	mu    sync.Mutex
	timed bool
	idle  time.Time // when the controller finishes its queued work
	moved uint64    // bytes
}

// SetTimed turns the simulated latency on or off. It returns the bytes that timed requests have transferred since the
// previous call.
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
