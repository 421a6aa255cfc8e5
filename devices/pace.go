package devices

import (
	"sync/atomic"
	"time"
)

// Work that may not begin yet waits in a lane: a list with one timer, so that waiting costs nothing.
//
//   - A deferred turn needs the allowance of its lane, which applies without a cap too, and the
//     allowance of all work.
//   - A timer needs either the allowance of its lane, a reserve that keeps the guest's clocks going
//     beside busy queues, or the allowance of all work while no turn waits for it.

const (
	// wholeCPU is the unit of an allowance's share.
	wholeCPU = 10_000
	// burst is by how many ms work may be ahead of its allowance.
	burst = 10
	// overtake is how long a timer's function that blocks holds up the next one in the lane.
	overtake = time.Millisecond
)

// allowance is a token bucket of CPU time.
type allowance struct {
	share uint64 // of wholeCPU; 0 is no limit
	until uint64 // TSC up to which past work has used it
}

// take books ticks of work that began at start. The debt is bounded, since work that vCPUs
// start is booked without having been admitted.
func (a *allowance) take(start, ticks, ms uint64) {
	if a.share != 0 {
		limit := start + burst*ms + 2*longestWork*ms*wholeCPU/a.share
		a.until = min(max(a.until, start)+ticks*wholeCPU/a.share, max(a.until, limit))
	}
}

// wait returns the ticks until more work may begin.
func (a *allowance) wait(now, ms uint64) uint64 { return a.until - min(a.until, now+burst*ms) }

// lane is a list of work that is due. The Meter's lock guards it.
type lane struct {
	own         allowance
	first, last *work
	timer       Timer // serves first; made when work first waits
}

// work is a device's timer or deferred turn.
type work struct {
	meter *Meter
	lane  *lane
	clock Clock
	timer Timer
	f     func()

	waits      atomic.Bool // it is in the lane; changed under the Meter's lock
	prev, next *work
}

func (m *Meter) newWork(c Clock, l *lane, f func()) *work {
	w := &work{meter: m, lane: l, clock: c, f: f}
	w.timer = c.NewTimer(w.expired)
	return w
}

func (w *work) isTurn() bool { return w.lane == &w.meter.turns }

// Reset implements Timer. Work that waits and is due again keeps its place.
func (w *work) Reset(d time.Duration) {
	if d <= 0 && (w.isTurn() || w.waits.Load()) {
		w.enqueue()
		return
	}
	w.dequeue()
	w.timer.Reset(d)
}

// Stop implements Timer.
func (w *work) Stop() {
	w.dequeue()
	w.timer.Stop()
}

func (w *work) enqueue() {
	m := w.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.push() {
		m.arm(w.lane, m.tsc())
	}
}

func (w *work) dequeue() {
	if !w.waits.Load() {
		return
	}
	m := w.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	w.remove()
	if w.lane.first == nil {
		w.lane.timer.Stop()
	}
}

// push appends w to its lane unless it is there, and reports whether the lane was empty.
func (w *work) push() (first bool) {
	l := w.lane
	if w.waits.Swap(true) {
		return false
	}
	if l.timer == nil {
		l.timer = w.clock.NewTimer(func() { w.meter.serve(l, nil) })
	}
	w.prev, l.last = l.last, w
	if w.prev == nil {
		l.first = w
		return true
	}
	w.prev.next = w
	return false
}

func (w *work) remove() {
	l := w.lane
	if !w.waits.Swap(false) {
		return
	}
	if w.prev == nil {
		l.first = w.next
	} else {
		w.prev.next = w.next
	}
	if w.next == nil {
		l.last = w.prev
	} else {
		w.next.prev = w.prev
	}
	w.prev, w.next = nil, nil
}

// expired is the function of w's own timer.
func (w *work) expired() {
	m := w.meter
	if w.isTurn() || m.cap.Load() != 0 {
		m.serve(w.lane, w)
		return
	}
	start := m.tsc()
	w.f()
	m.count(start, m.tsc(), 1)
}

// serve runs the first work of a lane if that may begin, after due, if not nil, has joined the
// lane. A call that runs nothing is booked too.
func (m *Meter) serve(l *lane, due *work) {
	start := m.tsc()
	w, own := m.admit(l, due, start)
	defer m.finish(l, w, own, start)
	if w != nil {
		w.f()
	}
}

// admit takes the work that runs now out of a lane, or returns nil. own reports whether the
// call counts for the lane's allowance: timers beyond their reserve do not use up later ones'.
func (m *Meter) admit(l *lane, due *work, now uint64) (w *work, own bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if due != nil {
		due.push()
	}
	if w = l.first; w == nil || m.blocked(l) || m.wait(l, now) != 0 {
		return nil, true
	}
	w.remove()
	if w.isTurn() {
		m.inTurn = true
	} else if l.first != nil {
		l.timer.Reset(overtake)
	}
	return w, l.own.wait(now, m.ms) == 0
}

// finish books a call of serve that has run w, or nothing.
func (m *Meter) finish(l *lane, w *work, own bool, start uint64) {
	now := m.tsc()
	if m.cap.Load() != 0 {
		start -= min(start, m.timerCost)
	}
	n := m.count(start, now, 1)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all.take(start, n, m.ms)
	if own {
		l.own.take(start, n, m.ms)
	}
	if w != nil && w.isTurn() {
		m.inTurn = false
	}
	m.arm(l, now)
}

// blocked reports whether a lane waits for the end of a turn, which may take minutes with swap.
func (m *Meter) blocked(l *lane) bool { return l == &m.turns && m.inTurn }

// wait returns the ticks until the allowances admit the first work of a lane.
func (m *Meter) wait(l *lane, now uint64) uint64 {
	own, all := l.own.wait(now, m.ms), m.all.wait(now, m.ms)
	switch {
	case l == &m.turns:
		return max(own, all)
	case m.turns.first != nil && !m.inTurn:
		return own
	}
	return min(own, all)
}

// arm sets a lane's timer for its first work.
func (m *Meter) arm(l *lane, now uint64) {
	if l.first == nil || m.blocked(l) {
		return
	}
	micros := (m.wait(l, now)*1000 + m.ms - 1) / m.ms
	l.timer.Reset(time.Duration(micros) * time.Microsecond)
}
