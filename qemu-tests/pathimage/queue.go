package main

import (
	"runtime"
	"slices"

	"ringo/qemu-tests/pathspeed"
	"ringo/storage/block"
)

func diskBench(d block.Disk) pathspeed.DiskBench {
	return pathspeed.DiskBench{Disk: disk{d}, Buffer: make([]byte, pathspeed.MiB), Meter: busyTicks}
}

// disk implements pathspeed.Disk.
type disk struct{ block.Disk }

// Prepare makes requests with a piece for each page, as a guest's have.
func (d disk) Prepare(l pathspeed.Load, buf []byte) (pathspeed.Queue, error) {
	q := &queue{disk: d.Disk, done: make(chan *block.Request, l.Depth)}
	for part := range slices.Chunk(buf, l.Size) {
		r := &block.Request{Op: block.Read, Length: uint64(l.Size), Pieces: slices.Collect(slices.Chunk(part, pathspeed.Page)), Done: q}
		if l.Write {
			r.Op = block.Write
		}
		q.free = append(q.free, r)
	}
	runtime.ReadMemStats(&q.heap)
	return q, nil
}

// queue implements pathspeed.Queue. One goroutine submits and is woken by completions.
type queue struct {
	disk     block.Disk
	free     []*block.Request
	done     chan *block.Request
	heap     runtime.MemStats // before the first request
	requests uint64
}

// Complete implements block.Completer.
func (q *queue) Complete(r *block.Request, _ bool) { q.done <- r }

// Run implements pathspeed.Queue.
func (q *queue) Run(n, _ int, offset func() int64) error {
	q.requests += uint64(n)
	for begun, ended := 0, 0; ended < n; {
		if count := min(len(q.free), n-begun); count > 0 {
			batch := q.free[len(q.free)-count:]
			for _, r := range batch {
				r.Offset = uint64(offset())
			}
			q.disk.Submit(0, batch)
			q.free, begun = q.free[:len(q.free)-count], begun+count
		}
		for more := true; more; more = len(q.done) > 0 {
			r := <-q.done
			if r.Err != nil {
				return r.Err
			}
			q.free, ended = append(q.free, r), ended+1
		}
	}
	return nil
}

// Close prints what the requests have allocated.
func (q *queue) Close() {
	var now runtime.MemStats
	runtime.ReadMemStats(&now)
	logf("%d allocations and %d bytes for each request; %d collections",
		(now.Mallocs-q.heap.Mallocs)/q.requests, (now.TotalAlloc-q.heap.TotalAlloc)/q.requests, now.NumGC-q.heap.NumGC)
}
