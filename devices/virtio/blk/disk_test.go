package blk_test

import (
	"sync"

	"ringo/storage/block"
)

// disk is a RAM disk that does its requests at once, or when the test says so,
// and fails them as it is told.
type disk struct {
	mu      sync.Mutex
	info    block.Info
	data    []byte
	slow    bool
	err     error
	waiting []*block.Request
	submits int // calls of Submit
	last    block.Request
	resized func()
}

func newDisk(size int) *disk {
	return &disk{
		data: make([]byte, size),
		info: block.Info{
			Size: uint64(size), Sector: 512, Physical: 4096, Queues: 4, Cache: true, Discard: true, Zeroes: true, Serial: "serial of the disk",
		},
	}
}

func (d *disk) Info() block.Info {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.info
}

func (d *disk) Close() error      { return nil }
func (d *disk) OnResize(f func()) { d.resized = f }

func (d *disk) Submit(_ int, batch []*block.Request) {
	d.submits++
	d.last = *batch[len(batch)-1]
	if d.slow {
		d.waiting = append(d.waiting, batch...)
		return
	}
	d.do(batch)
}

func (d *disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

func (d *disk) do(batch []*block.Request) {
	for i, r := range batch {
		err := d.info.Check(r)
		if d.err != nil {
			err = d.err
		}
		if err == nil {
			d.access(r)
		}
		r.Finish(err, i < len(batch)-1)
	}
}

func (d *disk) access(r *block.Request) {
	at := r.Offset
	switch r.Op {
	case block.Read:
		for _, p := range r.Pieces {
			at += uint64(copy(p, d.data[at:]))
		}
	case block.Write:
		for _, p := range r.Pieces {
			at += uint64(copy(d.data[at:], p))
		}
	case block.WriteZeroes:
		clear(d.data[at : at+r.Length])
	}
}

// work does what waits, in the order that next says.
func (d *disk) work(next func(n int) int) {
	for len(d.waiting) > 0 {
		i := next(len(d.waiting))
		r := d.waiting[i]
		d.waiting = append(d.waiting[:i], d.waiting[i+1:]...)
		d.do([]*block.Request{r})
	}
}

// Abort gives back what waits.
func (d *disk) Abort(mine func(*block.Request) bool) {
	waiting := d.waiting
	d.waiting = nil
	for _, r := range waiting {
		if !mine(r) {
			panic("a request of nobody")
		}
		r.Finish(block.ErrAborted, false)
	}
}
