package nodesim

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync"

	"ringo/storage/block"
	"ringo/storage/ram"
)

// disk is a disk of a machine with a volatile write cache. It can hang and fail.
type disk struct {
	block.Disk
	data   []byte // what reads return
	stable []byte // what a power cut leaves in any case

	mu      sync.Mutex
	rand    *rand.Rand
	cache   []cached // the writes since the last flush, in order
	hung    bool
	waiting []*block.Request
	fails   func(*block.Request) float64 // the chance of an error; nil: none
}

type cached struct {
	offset uint64
	data   []byte
	fua    bool
}

func newDisk(size int, seed uint64) *disk {
	d := &disk{data: make([]byte, size), stable: make([]byte, size), rand: rand.New(rand.NewPCG(seed, 0))}
	d.Disk = ram.NewBytes(d.data, false)
	return d
}

func (d *disk) Info() block.Info {
	info := d.Disk.Info()
	info.Cache = true
	return info
}

func (d *disk) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		if done, err := d.serve(r); done {
			r.Finish(err, false)
		}
	}
}

func (d *disk) serve(r *block.Request) (done bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.hung:
		d.waiting = append(d.waiting, r)
		return false, nil
	case d.fails != nil && d.rand.Float64() < d.fails(r):
		return true, block.ErrMedium
	}
	inner := block.Request{Op: r.Op, Offset: r.Offset, Length: r.Length, Pieces: r.Pieces}
	if err := block.Do(d.Disk, &inner); err != nil {
		return true, err
	}
	switch r.Op {
	case block.Read:
	case block.Flush:
		for _, c := range d.cache {
			copy(d.stable[c.offset:], c.data)
		}
		d.cache = nil
	default:
		d.cache = append(d.cache, cached{r.Offset, bytes.Clone(d.data[r.Offset:][:r.Length]), r.FUA})
	}
	return true, nil
}

// cutPower fails the requests that wait, and keeps none, some or all sectors of the cache.
func (d *disk) cutPower() {
	for _, r := range d.takeWaiting(true) {
		r.Finish(block.ErrGone, false)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	kept := d.rand.IntN(3) // of two
	for _, c := range d.cache {
		for at := 0; at < len(c.data); at += blockSize {
			if c.fua || d.rand.IntN(2) < kept {
				copy(d.stable[c.offset:][at:], c.data[at:][:blockSize])
			}
		}
	}
	for _, c := range d.cache {
		copy(d.data[c.offset:][:len(c.data)], d.stable[c.offset:])
	}
	d.cache = nil
}

// hang holds all requests until resume is called.
func (d *disk) hang() (resume func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hung = true
	return func() { d.Submit(0, d.takeWaiting(false)) }
}

func (d *disk) takeWaiting(staysHung bool) []*block.Request {
	d.mu.Lock()
	defer d.mu.Unlock()
	waiting := d.waiting
	d.hung, d.waiting = d.hung && staysHung, nil
	return waiting
}

func (d *disk) fail(chance func(*block.Request) float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fails = chance
}

// abortableDisk gives its waiting requests back when it is asked to, as the drivers do by a reset.
type abortableDisk struct{ *disk }

func (d abortableDisk) Abort(mine func(*block.Request) bool) {
	var aborted []*block.Request
	d.mu.Lock()
	d.waiting = slices.DeleteFunc(d.waiting, func(r *block.Request) bool {
		if !mine(r) {
			return false
		}
		aborted = append(aborted, r)
		return true
	})
	d.mu.Unlock()
	for _, r := range aborted {
		r.Finish(block.ErrAborted, false)
	}
}
