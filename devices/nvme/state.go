package nvme

import (
	"ringo/devices"
	"ringo/snapshot"
)

var schema = snapshot.Schema{Name: "nvme", Version: 1}

// Schema names the saved state.
func (c *Controller) Schema() snapshot.Schema { return schema }

// saved is the controller's saved state besides its commands.
type saved struct {
	state
	fatal bool
	mask  uint32
	size  uint64 // of the disk
	shift uint8
	pairs []savedPair
}

// savedPair is the two queues of a number.
type savedPair struct {
	submission submissionRing // size is 0 if there is none
	head, tail uint32
	completion completionRing
	asserting  bool
	counters
}

func (s *saved) fields(f devices.Fields) {
	f.Visit("configuration", &s.configuration)
	f.Visit("admin-sizes", &s.adminSizes)
	f.Visit("admin-submission", &s.adminSubmission)
	f.Visit("admin-completion", &s.adminCompletion)
	f.Visit("ready", &s.ready)
	f.Visit("shutdown", &s.shutdown)
	f.Visit("flush-due", &s.flushDue)
	for i := range s.features {
		f.Visit("feature", &s.features[i])
	}
	for i := range s.requests {
		f.Visit("request", &s.requests[i])
	}
	f.Visit("waiting", &s.waiting)
	f.Visit("resized", &s.resized)
	f.Visit("reported", &s.reported)
	f.Visit("fatal", &s.fatal)
	f.Visit("mask", &s.mask)
	f.Visit("size", &s.size)
	f.Visit("block-shift", &s.shift)
	for i := range s.pairs {
		s.pairs[i].fields(f)
	}
}

func (p *savedPair) fields(f devices.Fields) {
	f.Visit("sq-base", &p.submission.base)
	f.Visit("sq-size", &p.submission.size)
	f.Visit("sq-completion", &p.submission.completion)
	f.Visit("sq-head", &p.head)
	f.Visit("sq-tail", &p.tail)
	f.Visit("cq-base", &p.completion.base)
	f.Visit("cq-size", &p.completion.size)
	f.Visit("cq-head", &p.completion.head)
	f.Visit("cq-tail", &p.completion.tail)
	f.Visit("cq-vector", &p.completion.vector)
	f.Visit("cq-interrupts", &p.completion.interrupts)
	f.Visit("cq-phase", &p.completion.phase)
	f.Visit("cq-asserting", &p.asserting)
	f.Visit("reads", &p.reads)
	f.Visit("writes", &p.writes)
	f.Visit("blocks-read", &p.blocksRead)
	f.Visit("blocks-written", &p.blocksWritten)
}

// Save writes the registers, the queues, and the commands that are fetched and not posted.
func (c *Controller) Save(e *snapshot.Encoder) error {
	c.mu.Lock()
	s := saved{state: c.state, fatal: c.fatal.Load(), size: c.cfg.Disk.Info().Size, shift: uint8(c.shift)}
	c.mu.Unlock()
	c.pinMu.Lock()
	s.mask = c.mask
	c.pinMu.Unlock()
	for i := range c.submissions {
		sq, cq := &c.submissions[i], &c.completions[i]
		cq.mu.Lock()
		p := savedPair{head: sq.head.Load(), tail: sq.tail.Load(), completion: cq.completionRing, asserting: cq.asserting, counters: cq.counters}
		cq.mu.Unlock()
		if r := sq.ring.Load(); r != nil {
			p.submission = *r
		}
		s.pairs = append(s.pairs, p)
	}
	s.fields(devices.Fields{Encoder: e})
	for i := range c.submissions {
		c.submissions[i].queue.Save(e)
	}
	return e.Err()
}

// Restore takes back a state, and tells the driver if the disk has another size here.
func (c *Controller) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	s := saved{pairs: make([]savedPair, len(c.submissions))}
	s.fields(devices.Fields{Decoder: d})
	if s.waiting > maxEventRequests {
		d.Refuse("waiting", "%d event requests, and there can be %d", s.waiting, maxEventRequests)
	}
	if int(s.shift) != c.shift {
		d.Refuse("block-shift", "blocks of 2^%d bytes, and the disk here has %d", s.shift, 1<<c.shift)
	}
	var commands []func()
	for i, p := range s.pairs {
		if int(p.submission.completion) >= len(s.pairs) || p.completion.base%pageSize != 0 {
			d.Refuse("sq-completion", "the queues of number %d are not where they can be", i)
		}
		commands = append(commands, c.submissions[i].queue.Restore(d))
	}
	if err := d.Done(); err != nil {
		return err
	}
	asserting := 0
	for i, p := range s.pairs {
		sq, cq := &c.submissions[i], &c.completions[i]
		commands[i]()
		sq.ring.Store(nil)
		if p.submission.size != 0 {
			sq.create(p.submission)
		}
		sq.head.Store(p.head)
		sq.tail.Store(p.tail)
		cq.mu.Lock()
		cq.completionRing, cq.asserting, cq.counters = p.completion, p.asserting, p.counters
		if p.asserting {
			asserting++
		}
		cq.mu.Unlock()
	}
	c.pinMu.Lock()
	c.mask, c.asserting = s.mask, asserting // the pin's level is in the state of the bus
	c.pinMu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = s.state
	c.resized = c.resized || s.size != c.cfg.Disk.Info().Size
	c.fatal.Store(s.fatal)
	c.writeThrough.Store(s.features[featureWriteCache] == 0)
	return nil
}
