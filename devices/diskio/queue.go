package diskio

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/devices"
	"ringo/devices/diskerror"
	"ringo/devices/dma"
	"ringo/storage/block"
)

// Model is the controller's side of a Queue.
type Model interface {
	// Fetch copies the guest's next command into c.Saved, which is zero; false if there is none.
	Fetch(c *Command) bool
	// Prepare carries out the command, or fills in its next Request, which is a Read of nothing.
	// It is called again for a command that was kept, and must then do the same.
	Prepare(c *Command) Outcome
	// Post tells the guest of finished commands, in their order, and returns how many it is done
	// with. It writes guest memory only through w. The others are offered again when the page
	// that w missed is present, or in the next turn.
	Post(w *Writer, done []*Command) int
	// Fail says that the page which Post needs is not RAM.
	Fail(err error)
}

// Backend is the disk behind a queue.
type Backend struct {
	Disk block.Disk // stays the caller's; nil if there is none
	diskerror.Policy
}

// Queue is a source of commands: a port, or a submission queue.
type Queue struct {
	engine      *Engine
	model       Model
	number      int   // of the disk's queue
	shared      Disks // nil in a queue of one disk
	task, retry devices.Timer
	flying      atomic.Int32 // requests that the disk has

	serving      sync.Mutex
	commands     []*Command // by Tag, made when needed; never resized
	made         int
	spare, ready []*Command // unused; to be prepared again
	batch        []*block.Request
	loan         dma.Loan // for the pins

	mu                       sync.Mutex
	backend                  *Backend   // of a queue of one disk; written under both locks
	former                   block.Disk // a replaced one that still has a request
	freed, again, kept, done []*Command // unused; for the next turn; for a retry; to be posted
	stale                    int        // cancelled requests that the disk still has
	inTurn                   bool       // the end of the turn posts
	blocked                  bool       // a turn is due when a command has ended
	writer                   Writer
	skip                     atomic.Int32 // completions until the next one that is timed
}

// NewQueue adds a queue that has up to depth commands at a time. number chooses the disk's queue.
func (e *Engine) NewQueue(m Model, b Backend, number, depth int) *Queue {
	q := &Queue{
		engine: e, model: m, number: number, backend: &b,
		commands: make([]*Command, depth),
		writer:   Writer{space: e.host.Memory, recent: e.host.Memory.NewRecent()},
	}
	q.skip.Store(1 + rand.Int32N(sampleEvery))
	q.task, q.loan = e.host.Meter.NewTask(e.host.Clock, q.deferred), e.host.NewLoan(q.trim)
	q.retry = e.host.Clock.NewTimer(func() {
		q.replay()
		q.Later()
	})
	e.queues = append(e.queues, q)
	return q
}

// SetDisk replaces the disk of a queue of depth 1, and calls changed before the next turn. A
// request that the old disk has is aborted and prepared again; it gets no more.
func (q *Queue) SetDisk(d block.Disk, changed func()) {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	if q.former == nil && q.Busy() {
		q.former = q.backend.Disk
	}
	q.backend = &Backend{d, q.backend.Policy}
	q.mu.Unlock()
	changed()
	q.abort()
}

// Busy reports whether the disk has a request, and so may access guest memory.
func (q *Queue) Busy() bool { return q.flying.Load() != 0 }

// Cancel drops all commands. Those that the disk has are aborted, and no other is fetched until
// they are back.
func (q *Queue) Cancel() {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	q.spare, q.ready, q.freed = q.spare[:0], q.ready[:0], q.freed[:0]
	q.again, q.kept, q.done = q.again[:0], q.kept[:0], q.done[:0]
	q.stale, q.writer.missed = 0, false
	for _, c := range q.commands[:q.made] {
		if c.stale = c.flying; c.stale {
			q.stale++
		} else {
			q.spare = append(q.spare, c)
		}
	}
	q.mu.Unlock()
	q.abort()
}

func (q *Queue) owns(r *block.Request) bool { return r.Done == (*completer)(q) }

// disks lists the disks that may have requests of the queue.
func (q *Queue) disks() []block.Disk {
	if q.shared != nil {
		return slices.Collect(q.shared.Disks())
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if d := cmp.Or(q.former, q.backend.Disk); d != nil {
		return []block.Disk{d}
	}
	return nil
}

func (q *Queue) abort() { q.abortWhere(q.owns) }

func (q *Queue) abortWhere(mine func(*block.Request) bool) {
	if !q.Busy() {
		return
	}
	for _, d := range q.disks() {
		d.Abort(mine)
	}
}

// settle waits for the end of a turn.
func (q *Queue) settle() {
	q.serving.Lock()
	defer q.serving.Unlock()
}

// IsCancelling reports whether a disk still has a request that was cancelled.
func (q *Queue) IsCancelling() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.stale != 0
}

// freeze asks the disks to keep their requests in flight during this pause, and reports whether they do.
func (q *Queue) freeze() bool { return FreezeAll(slices.Values(q.disks())) }

// recall takes back the requests that wait for the disk's limits.
func (q *Queue) recall() {
	q.serving.Lock()
	defer q.serving.Unlock()
	RecallAll(slices.Values(q.disks()), q.owns)
}

// replay gives the commands that were kept to the next turn.
func (q *Queue) replay() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.again, q.kept = append(q.again, q.kept...), q.kept[:0]
}

// keep puts a command aside for a time. mu is held.
func (q *Queue) keep(c *Command, d time.Duration) {
	if q.kept = append(q.kept, c); len(q.kept) == 1 {
		q.retry.Reset(d)
	}
}
