package nucleus

import "ringo/nucleus/reg"

// Directed yield between guests that exchange packets on one CPU. A guest that has woken another
// by a packet either waits for the reply next, or has more to send.
//
// A sender that waits for a reply yields to the receiver at once, and finds the reply when it runs
// again. Otherwise it would soon halt and be woken, which costs its kernel about as much as a
// packet. A sender counts as waiting if each of its last packets was answered before it sent the
// next. The receiver gets a short turn out of the sender's: the two change places without a look
// at other queues, until a time slice has passed since the scheduler last chose.
//
// A sender that yields does not show whether it would have halted, so it gives away no more than
// preferMicros of virtual runtime. Beyond that it runs on. If it then halts for the reply, it had
// no use for the CPU, and may give away as much again: else the less busy of two guests, whose
// virtual runtime falls ever further behind, would never yield.
//
// A sender with more to send runs on for a moment, even if the receiver's virtual runtime is
// behind, so that the receiver finds a batch of packets when it wakes up.

const (
	// sureAnswers is how many packets in a row must have been answered.
	sureAnswers = 4
	// togetherMicros is how long a woken guest with less virtual runtime waits for its waker.
	togetherMicros = 100
	// yieldMicros is the length of a turn that a guest gets by a yield.
	yieldMicros = 500
)

// talk is the directed-yield state of a vCPU's thread. It names threads by number, since their
// guests can end at any time. Other CPUs write it without a lock; a lost update only spoils the
// prediction for the next packet.
type talk struct {
	asked    uint32 // thread of the guest that was woken last, until that one answers
	answered uint32 // how many in a row did
	fresh    uint32 // 1 if the guest has not been entered since
	since    uint64 // TSC when the first one was woken since the last patient entry, or 0
	lag      uint64 // virtual runtime by which the guest was behind when it last halted for an answer
}

// asks notes that t, running Go, wakes the guest of another thread.
func (t *Thread) asks(thread uint32) {
	if thread == 0 || thread == t.id {
		return
	}
	m := &t.talk
	if m.asked != 0 {
		m.answered = 0
	}
	m.asked, m.fresh = thread, 1
	if m.since == 0 {
		m.since = reg.ReadTSC()
	}
	if other := &threadAt(thread).talk; other.asked == t.id {
		other.asked = 0
		other.answered++
	}
}

// behind returns how much less virtual runtime g has than the first guest that waits for c.
func (c *CPU) behind(g *Guest) uint64 {
	return max(headTime[c.number].Load(), g.vtime+1) - (g.vtime + 1)
}

// noteHalt notes that g, the guest of t, halts on c.
func (c *CPU) noteHalt(t *Thread, g *Guest) {
	if t.talk.asked != 0 {
		t.talk.lag = c.behind(g)
	}
}

// answersFirst reports whether g, which t is about to enter, should yield to a guest that waits for c.
func (c *CPU) answersFirst(t *Thread, g *Guest) bool {
	m := &t.talk
	if m.fresh == 0 {
		return false
	}
	behind := c.behind(g)
	m.fresh, m.lag = 0, min(m.lag, behind)
	return m.answered >= sureAnswers && behind <= m.lag+preferMicros*ticksPerUs
}

// changePlaces queues g, the guest of t, and takes the receiver of its last packet for a short turn.
// It does nothing and returns nil unless that one is first in c's queue and needs no throttling.
func (c *CPU) changePlaces(t *Thread, g *Guest, now uint64) *Guest {
	if c.runCount.Load() != 0 || now-c.chosen > (guestSliceMicros-yieldMicros)*ticksPerUs {
		return nil
	}
	c.lock.lock()
	link := &c.guestHead
	to := guestAt(*link)
	if *link == 0 || to.thread != t.talk.asked || to.limited() {
		c.lock.unlock()
		return nil
	}
	g.state.Store(guestRunnable)
	g.expected = 0
	c.pushGuest(g) // first, so that no CPU finds all queues empty and halts
	if *link == g.addr() {
		link = &g.next
	}
	c.takeGuest(link)
	c.lock.unlock()
	c.yielded = 1
	return to
}

// sendsMore reports whether others should wait for what t's guest may still send them.
func (t *Thread) sendsMore() bool {
	return t.talk.since != 0 && reg.ReadTSC()-t.talk.since < togetherMicros*ticksPerUs
}
