package disktest

import (
	"sync/atomic"
	"time"

	"ringo/storage/block"
)

// NVMe is the model disk of the benchmarks, for simulated time. Its Timeline says what its commands take.
type NVMe struct {
	block.Disk // stores the content
	Timeline
	NoZeroes bool // do not offer WriteZeroes
	// Void completes timed requests without passing them to Disk.
	Void bool

	timed atomic.Bool
}

// SetTimed turns the simulated latency on or off. It returns the bytes that timed requests have transferred since the
// previous call, or since Count.
func (d *NVMe) SetTimed(timed bool) (moved uint64) {
	d.timed.Store(timed)
	return d.Count().Bytes
}

// Info implements block.Disk.
func (d *NVMe) Info() block.Info {
	info := d.Disk.Info()
	info.Zeroes = info.Zeroes && !d.NoZeroes
	info.Cache = true
	return info
}

// Submit implements block.Disk.
func (d *NVMe) Submit(queue int, batch []*block.Request) {
	if !d.timed.Load() {
		d.Disk.Submit(queue, batch)
		return
	}
	for _, r := range batch {
		time.AfterFunc(d.Take(r.Op, r.Length, r.FUA), func() {
			if d.Void {
				r.Finish(nil, false)
			} else {
				d.Disk.Submit(queue, []*block.Request{r})
			}
		})
	}
}
