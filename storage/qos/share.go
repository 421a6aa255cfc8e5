package qos

import (
	"sync"
	"sync/atomic"

	"ringo/storage/block"
)

// Share is a disk of one party of a Device.
type Share struct {
	block.Forward
	party  *party
	first  int         // the queue below that its queue 0 is mapped to
	closed atomic.Bool // set under the party's lock
	jobs   sync.WaitGroup
}

// Submit implements block.Disk. The requests of a device's only party go straight through.
func (s *Share) Submit(queue int, requests []*block.Request) {
	queue += s.first
	if !s.party.device.shared.Load() && !s.closed.Load() {
		s.Below.Submit(queue, requests)
		return
	}
	for len(requests) > 0 {
		n, err := s.enqueue(queue, requests)
		if err == nil {
			return
		}
		requests[n].Finish(err, false)
		requests = requests[n+1:]
	}
}

// enqueue makes jobs of requests up to the first that is refused, and submits what the window
// has room for.
func (s *Share) enqueue(queue int, requests []*block.Request) (n int, err error) {
	p, b := s.party, batches.Get().(*batch)
	defer batches.Put(b)
	p.mu.Lock()
	for ; n < len(requests); n++ {
		if err = s.check(requests[n]); err != nil {
			break
		}
		j := jobs.Get().(*job)
		j.request, j.share, j.queue = requests[n], s, queue
		s.jobs.Add(1)
		p.push(j)
	}
	b.list = p.fill(b.list, s, queue)
	p.wake()
	p.mu.Unlock()
	b.submit(s.Below, queue)
	return n, err
}

// check refuses a bad request that may be split, so that no part of it is carried out.
func (s *Share) check(r *block.Request) error {
	switch {
	case s.closed.Load():
		return block.ErrGone
	case dataBytes(r) <= splitUnit:
		return nil
	}
	info := s.Info()
	return info.Check(r)
}

// Abort implements block.Disk.
func (s *Share) Abort(mine func(*block.Request) bool) {
	var over []*job
	p := s.party
	p.mu.Lock()
	rest := p.first
	for p.first = nil; rest != nil; {
		j := rest
		rest = j.next
		if j.share != s || !mine(j.request) {
			p.push(j)
			continue
		}
		j.covered, j.err = true, block.ErrAborted
		if j.parts == 0 {
			over = append(over, j)
		}
	}
	p.throttled.set(p.first != nil, p.device.now())
	p.wake()
	p.mu.Unlock()
	for _, j := range over {
		j.finish(nil)
	}
	s.Below.Abort(func(r *block.Request) bool {
		if t, ok := r.Done.(*part); ok {
			return t.job.share == s && mine(t.job.request)
		}
		return mine(r)
	})
}

// Close waits for the requests that it keeps track of, and leaves the device. Closing the disk
// below waits for the others.
func (s *Share) Close() error {
	s.party.mu.Lock()
	again := s.closed.Swap(true)
	s.party.mu.Unlock()
	if !again {
		s.jobs.Wait()
		s.party.device.leave(s)
	}
	return nil
}
