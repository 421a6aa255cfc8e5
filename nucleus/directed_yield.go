package nucleus

import "ringo/nucleus/reg"

// Directed yield between guests that exchange packets on one CPU. A guest that has woken another
// by a packet either waits for the reply next, or has more to send.
//
// A sender that waits for a reply yields to the receiver at once, and finds the reply when it runs
// again. Otherwise it would soon halt and be woken, which costs its kernel about as much as a
// packet. A sender counts as waiting if each of its last packets was answered before it sent the
// next. It never yields to a vCPU whose virtual runtime is well ahead of its own.
//
// A sender with more to send runs on for a moment, even if the receiver's virtual runtime is
// behind, so that the receiver finds a batch of packets when it wakes up.

const (
	// sureAnswers is how many packets in a row must have been answered.
	sureAnswers = 4
	// togetherMicros is how long a woken guest with less virtual runtime waits for its waker.
	togetherMicros = 100
)

// talk is the directed-yield state of a vCPU's thread. It names threads by number, since their
// guests can end at any time. Other CPUs write it without a lock; a lost update only spoils the
// prediction for the next packet.
type talk struct {
	asked    uint32 // thread of the guest that was woken last, until that one answers
	answered uint32 // how many in a row did
	fresh    uint32 // 1 if the guest has not been entered since
	since    uint64 // TSC when the first one was woken since the last patient entry, or 0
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

// answersFirst tells whether g, which t is about to enter, should let the guest run
// first that waits for c.
func (c *CPU) answersFirst(t *Thread, g *Guest) bool {
	if t.talk.fresh == 0 {
		return false
	}
	t.talk.fresh = 0
	h := headTime[c.number].Load()
	return t.talk.answered >= sureAnswers && h != 0 && h <= g.vtime+preferMicros*ticksPerUs
}

// letsFirst tells whether g, which comes to wait for c, does so behind the first one
// there though that may have had a little more. c.lock is held.
func (g *Guest) letsFirst(c *CPU) bool {
	lets := g.second != 0 && c.guestHead != 0 && guestAt(c.guestHead).vtime <= g.vtime+preferMicros*ticksPerUs
	g.second = 0
	return lets
}

// sendsMore tells whether others should wait for what t's guest may still send them.
func (t *Thread) sendsMore() bool {
	return t.talk.since != 0 && reg.ReadTSC()-t.talk.since < togetherMicros*ticksPerUs
}
