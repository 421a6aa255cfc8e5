package virtio

import "errors"

// A turn is the time from Begin to End. Its work is bounded, and what is left is served by a
// timer of the VM: a driver whose buffers lie over its own rings could keep a thread for ever.
const (
	// turnWork is the work of a turn. A chain costs 1, and 1 more for every two buffers.
	turnWork = 1024
	// turnFrames is how many bytes of frames, which have to be zeroed, the VM may gain in a turn.
	turnFrames = 32 << 20
)

// ErrLater reports that an access is deferred to a later turn, which is scheduled.
var ErrLater = errors.New("guest memory is not present")

// Begin takes the right to pop, which one goroutine has at a time. If it says
// false the queue is not in use, and End is not called. The caller works for this guest alone.
func (q *Queue) Begin() bool {
	q.serving.Lock()
	return q.begin(false)
}

// TryBegin starts a turn on a foreign thread, which also works for others and so must not block. Neither it nor Pop,
// WriteNow and Push in that turn wait or fault memory in. If another goroutine has the turn, busy is true: the caller
// then stores its data and calls Later.
func (q *Queue) TryBegin() (ok, busy bool) {
	if !q.serving.TryLock() {
		return false, q.device.running.Load()
	}
	return q.begin(true), false
}

func (q *Queue) begin(foreign bool) bool {
	if !q.live || !q.device.running.Load() || !q.device.function.Master() {
		q.serving.Unlock()
		return false
	}
	q.turn = turnWork
	q.foreign = foreign
	q.drained = false
	q.frames = q.device.host.Memory.Used()
	return true
}

// Allow sets how much work is left in this turn.
func (q *Queue) Allow(work int) { q.turn = work }

// Spend charges the Model's work besides popping, and reports whether the turn may continue.
func (q *Queue) Spend(work int) bool {
	q.turn -= work
	return !q.spent()
}

func (q *Queue) spent() bool {
	return q.turn <= 0 || int64(q.device.host.Memory.Used()-q.frames) > turnFrames
}

// Leave ends the turn: Pop gives no more chains, and the rest is served later.
func (q *Queue) Leave() { q.turn, q.over = 0, true }

// End ends the turn, and schedules the remaining work.
func (q *Queue) End() {
	over := q.over
	q.over = false
	q.serving.Unlock()
	if over {
		q.Later()
	}
}

// settle waits until every turn in progress has seen that the device has stopped.
func (q *Queue) settle() {
	q.serving.Lock()
	defer q.serving.Unlock()
}

// serve has the Model take what is available.
func (q *Queue) serve() {
	if q.Begin() {
		defer q.endServe()
		q.device.model.Serve(q)
	}
}

// Follower is a Model that is told when a turn of Serve has ended, so that TryBegin may succeed.
type Follower interface{ Served(q *Queue) }

func (q *Queue) endServe() {
	q.End()
	if q.device.follower != nil {
		q.device.follower.Served(q)
	}
}

// Later has the Model serve the queue again, on a goroutine of its own.
func (q *Queue) Later() { q.device.tasks[q.Index].Reset(0) }

// deferred is the turn that Later schedules.
func (q *Queue) deferred() {
	q.finishLate()
	if q.requeued.Swap(false) {
		q.collect()
	}
	q.serve()
}
