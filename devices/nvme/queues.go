package nvme

import (
	"sync"
	"sync/atomic"

	"ringo/devices/diskio"
	"ringo/memory"
)

const submissionSize, completionSize = 64, 16

// submissionQueue is the diskio.Model of an I/O queue.
type submissionQueue struct {
	c          *Controller
	id         uint16
	queue      *diskio.Queue
	ring       atomic.Pointer[submissionRing] // nil while the queue does not exist
	head, tail atomic.Uint32

	// These are used during a turn.
	recent *memory.Recent
	list   [8 * (maxPages + 1)]byte // of PRP entries
}

// submissionRing is where a submission queue is. It does not change.
type submissionRing struct {
	base       uint64
	size       uint32
	completion uint16
}

func (s *submissionQueue) create(r submissionRing) {
	s.head.Store(0)
	s.tail.Store(0)
	s.ring.Store(&r)
}

// doorbell ignores a value that is beyond the queue.
func (s *submissionQueue) doorbell(tail uint32) {
	if r := s.ring.Load(); r != nil && tail < r.size {
		s.tail.Store(tail)
		s.queue.Serve()
	}
}

// Fetch implements diskio.Model.
func (s *submissionQueue) Fetch(c *diskio.Command) bool {
	r, head := s.ring.Load(), s.head.Load()
	if r == nil || head == s.tail.Load() || !s.c.function.Master() || s.c.fatal.Load() {
		return false
	}
	if err := s.recent.ReadAt(c.Raw[:], memory.GPA(r.base+uint64(head)*submissionSize)); err != nil {
		s.Fail(err)
		return false
	}
	head++
	if head >= r.size {
		head = 0
	}
	s.head.Store(head)
	return true
}

// Fail implements diskio.Model.
func (s *submissionQueue) Fail(err error) {
	s.c.Complain(err)
	s.c.fatal.Store(true)
}

// Post implements diskio.Model.
func (s *submissionQueue) Post(w *diskio.Writer, done []*diskio.Command) (n int) {
	r := s.ring.Load()
	if r == nil || s.c.fatal.Load() {
		return len(done)
	}
	q := &s.c.completions[r.completion]
	q.mu.Lock()
	defer q.mu.Unlock()
	var entry [completionSize]byte
	le.PutUint32(entry[8:], s.head.Load()|uint32(s.id)<<16)
	for ; n < len(done) && q.hasRoom(); n++ {
		c := done[n]
		status := statusOf(c)
		word := uint32(le.Uint16(c.Raw[rawID:])) | status<<17
		if q.phase {
			word |= 1 << 16
		}
		le.PutUint32(entry[:], c.Value)
		le.PutUint32(entry[12:], word)
		if !w.Write(entry[:], memory.GPA(q.base+uint64(q.tail)*completionSize)) {
			break
		}
		q.tail++
		if q.tail >= q.size {
			q.tail, q.phase = 0, !q.phase
		}
		if s.id != 0 && status == success {
			q.count(c)
		}
	}
	if n != 0 && q.interrupts {
		s.c.function.Signal(int(q.vector))
		q.drivePin(s.c)
	}
	return n
}

// completionQueue is shared by the submission queues that name it.
type completionQueue struct {
	mu sync.Mutex
	completionRing
	counters
	full      bool // a completion waits for room
	asserting bool // it asserts the pin
}

// completionRing is the state of a completion queue; size is 0 while it does not exist.
type completionRing struct {
	base              uint64
	size, head, tail  uint32
	vector            uint16
	interrupts, phase bool
}

// counters are for the SMART log, and last as long as the device.
type counters struct{ reads, writes, blocksRead, blocksWritten uint64 }

func (n *counters) count(c *diskio.Command) {
	switch c.Raw[rawOpcode] {
	case opRead:
		n.reads, n.blocksRead = n.reads+1, n.blocksRead+blocksOf(c)
	case opWrite:
		n.writes, n.blocksWritten = n.writes+1, n.blocksWritten+blocksOf(c)
	}
}

func (q *completionQueue) hasRoom() bool {
	next := q.tail + 1
	if next >= q.size {
		next = 0
	}
	room := q.size != 0 && next != q.head
	q.full = q.full || !room
	return room
}

func (q *completionQueue) set(c *Controller, r completionRing) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.completionRing = r
	q.drivePin(c)
}

func (q *completionQueue) exists() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.size != 0
}

// drivePin asserts the pin while the queue has entries, unless MSI-X is on. mu is held.
func (q *completionQueue) drivePin(c *Controller) {
	want := q.interrupts && q.head != q.tail && !c.function.MSIX()
	if want == q.asserting {
		return
	}
	c.pinMu.Lock()
	defer c.pinMu.Unlock()
	q.asserting = want
	if want {
		c.asserting++
	} else {
		c.asserting--
	}
	c.drivePin()
}

// doorbell ignores a value that is beyond the queue.
func (q *completionQueue) doorbell(c *Controller, head uint32) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if head >= q.size {
		return
	}
	q.head = head
	q.drivePin(c)
	if !q.full {
		return
	}
	q.full = false
	for i := range c.submissions {
		if r := c.submissions[i].ring.Load(); r != nil && &c.completions[r.completion] == q {
			c.submissions[i].queue.Later()
		}
	}
}
