package block

import (
	"errors"
	"time"
)

// Counters describe the requests that a disk has completed.
type Counters struct {
	Requests, Bytes uint64 // Bytes counts only reads and writes
	Errors          uint64
	// Samples is how many reads and writes were timed, and Sampled the sum of their latencies.
	Samples uint64
	Sampled time.Duration
}

// Add adds the counters of another queue.
func (c *Counters) Add(o Counters) {
	*c = Counters{c.Requests + o.Requests, c.Bytes + o.Bytes, c.Errors + o.Errors, c.Samples + o.Samples, c.Sampled + o.Sampled}
}

// Metered is a Disk that counts its requests.
type Metered interface {
	Counters() Counters
}

const (
	// After a request that took less than fastRequest, a Meter leaves out the next skippedRequests.
	fastRequest     = 5 * time.Millisecond
	skippedRequests = 63
)

// A Meter counts the requests of one queue, and times one of them at a time. While the disk is slow it times them
// without a gap, so Sampled is about the time for which the queue was busy. The queue's lock protects it.
type Meter struct {
	counters Counters
	skip     int
	timed    *Request
	began    time.Time
}

// Begin is called before a request is sent.
func (m *Meter) Begin(r *Request) {
	m.skip--
	if m.skip < 0 && m.timed == nil {
		m.startSample(r)
	}
}

func (m *Meter) startSample(r *Request) {
	if r.Op <= Write {
		m.timed, m.began = r, time.Now()
	}
}

// End is called once for each Begin.
func (m *Meter) End(r *Request, err error) {
	m.counters.Requests++
	if r.Op <= Write {
		m.counters.Bytes += r.Length
	}
	if r == m.timed || err != nil {
		m.record(r, err)
	}
}

func (m *Meter) record(r *Request, err error) {
	if err != nil && isFault(err) {
		m.counters.Errors++
	}
	if r != m.timed {
		return
	}
	m.timed = nil
	if err != nil {
		return
	}
	took := time.Since(m.began)
	m.counters.Samples++
	m.counters.Sampled += took
	if took < fastRequest {
		m.skip = skippedRequests
	}
}

// isFault reports whether an error is the disk's fault, as opposed to a request that was refused or aborted.
func isFault(err error) bool {
	for _, refusal := range [...]error{ErrAborted, ErrUnsupported, ErrRange, ErrReadOnly, ErrFenced, ErrNotSent} {
		if errors.Is(err, refusal) {
			return false
		}
	}
	return true
}

// Read returns the counters. The next request is timed, so that a disk with few requests has samples too.
func (m *Meter) Read() Counters {
	m.skip = 0
	return m.counters
}
