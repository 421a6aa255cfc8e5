package scsi

import "time"

const (
	// backoff is how long a busy target is left alone.
	backoff = 100 * time.Millisecond
	// rampUp is how many commands must succeed before the queue depth grows by one.
	rampUp = 64
	// deepBytes bounds the data of a queue deeper than Slots, which reservation commands wait behind.
	deepBytes = 8 << 20
)

// slots returns how many commands may be in flight now. The disk is locked.
func (s *Session) slots() int { return min(max(s.used+s.link.Room(), Slots), MaxSlots) }

// full reports whether the session takes no more requests, if it keeps some slots spare. The disk is locked.
func (s *Session) full(spare int) bool {
	return s.used >= s.depth || s.used >= Slots-spare && (s.load >= deepBytes || s.used >= s.slots()-spare)
}

// taskSetFull lowers the queue depth to the number of commands that the target has accepted, so
// that the next command goes when one completes. If none is in flight, other initiators fill the
// task set, and only time helps. The disk is locked.
func (s *Session) taskSetFull() {
	s.depth, s.streak = max(s.used, 1), 0
	if s.used == 0 {
		s.backOff()
	}
}

// succeeded raises a lowered queue depth step by step. The disk is locked.
func (s *Session) succeeded() {
	if s.depth == MaxSlots {
		return
	}
	s.streak++
	if s.streak == rampUp {
		s.depth, s.streak = s.depth+1, 0
	}
}

// backOff pauses the session for a busy target. The disk is locked.
func (s *Session) backOff() {
	if s.pause {
		return
	}
	s.pause = true
	time.AfterFunc(backoff, func() {
		s.d.mu.Lock()
		s.pause = false
		s.more.Signal()
		s.d.mu.Unlock()
	})
}
