package crypt

import (
	"slices"
	"sync"

	"ringo/storage/block"
)

const (
	// A write of up to maxAtOnce bytes is encrypted by its submitter. A longer write gets a goroutine, and goes down in
	// chunks of maxChunk bytes.
	maxAtOnce, maxChunk = 64 << 10, 1 << 20
	maxInFlight         = 4 << 20
)

// slowWrite is the state of a write that is long, or has to wait for the quota. It has a goroutine.
type slowWrite struct {
	active bool
	queue  int
	self   [1]*block.Request
	run    func() // writeChunks, cached because a go statement would allocate the closure each time

	// quota.mu protects the fields below.
	wake     sync.Cond
	aborted  bool
	inFlight bool
}

// quota limits the memory of a disk's write buffers. Waiting writes are served in order.
type quota struct {
	mu      sync.Mutex
	taken   uint64
	slow    []*job // all slow writes
	waiting []*job
}

func (q *quota) tryTake(n uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) > 0 || q.taken+n > maxInFlight {
		return false
	}
	q.taken += n
	return true
}

// take waits for n bytes, and reports false if the job was aborted.
func (q *quota) take(j *job, n uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, j)
	for !j.slow.aborted && (q.waiting[0] != j || q.taken+n > maxInFlight) {
		j.slow.wake.Wait()
	}
	q.waiting = without(q.waiting, j)
	q.wakeFirst()
	if j.slow.aborted {
		return false
	}
	q.taken, j.slow.inFlight = q.taken+n, true
	return true
}

func (q *quota) give(n uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.taken -= n
	q.wakeFirst()
}

func (q *quota) wakeFirst() {
	if len(q.waiting) > 0 {
		q.waiting[0].slow.wake.Signal()
	}
}

func (q *quota) abort(mine func(*block.Request) bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, j := range q.slow {
		if mine(j.request) {
			j.slow.aborted = true
			j.slow.wake.Signal()
		}
	}
}

func without(all []*job, j *job) []*job {
	i := slices.Index(all, j)
	return slices.Delete(all, i, i+1)
}

func (j *job) writeLater(queue int) {
	q, s := &j.disk.quota, &j.slow
	if s.run == nil {
		write := j.writeChunks
		s.run, s.self[0] = func() { block.Guarded(j.request, write) }, &j.below
	}
	q.mu.Lock()
	s.active = true
	s.aborted = false
	s.queue = queue
	s.wake.L = &q.mu
	q.slow = append(q.slow, j)
	q.mu.Unlock()
	go s.run()
}

func (j *job) writeChunks() {
	q := &j.disk.quota
	var err error
	for done := uint64(0); done < j.request.Length && err == nil; done += maxChunk {
		n := min(j.request.Length-done, maxChunk)
		err = block.ErrAborted
		if q.take(j, n) {
			j.write(done, n)
			j.disk.below.Submit(j.slow.queue, j.slow.self[:])
			err = j.await()
		}
	}
	q.mu.Lock()
	q.slow, j.slow.active = without(q.slow, j), false
	q.mu.Unlock()
	j.end(err, nil)
}

// await returns the result of a chunk. It repeats an Abort that may have come before the chunk was submitted.
func (j *job) await() error {
	q, s := &j.disk.quota, &j.slow
	q.mu.Lock()
	defer q.mu.Unlock()
	for repeated := false; s.inFlight; {
		if !s.aborted || repeated {
			s.wake.Wait()
			continue
		}
		repeated = true
		q.mu.Unlock()
		j.disk.below.Abort(func(r *block.Request) bool { return r == &j.below })
		q.mu.Lock()
	}
	return j.below.Err
}

func (j *job) answered() {
	q := &j.disk.quota
	q.mu.Lock()
	defer q.mu.Unlock()
	j.slow.inFlight = false
	j.slow.wake.Signal()
}
