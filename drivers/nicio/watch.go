package nicio

import "time"

const (
	// watchEvery is how often the card is looked at without an interrupt.
	watchEvery = time.Second
	// patience is for how many consecutive checks a card may send nothing although it has frames queued. That makes 5
	// s, as in Linux's drivers.
	patience = 5
)

// watch finds what no interrupt tells: a card that was pulled out, one that has
// stopped sending or has failed, and a change of the link that was missed.
func (c *Card) watch() {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	stalls := make([]stall, len(c.out))
	for {
		select {
		case <-c.closed:
			return
		case <-tick.C:
		}
		c.look()
		if !c.up.Load() {
			clear(stalls)
			continue
		}
		stuck := false
		for i, q := range c.out {
			stuck = stalls[i].check(q) || stuck
		}
		if stuck || c.hw.Failed() {
			c.alone(func() { _ = c.hw.Restart() }) // if that fails it is tried again
			c.look()                               // some cards begin to look for the other end anew
			c.resets.Add(1)
			clear(stalls)
		}
	}
}

// stall is for how long a queue has not sent what it has.
type stall struct {
	gone  uint64
	times int
}

// check reports whether that is too long.
func (s *stall) check(q *sendQueue) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	gone, waiting := q.ring.Progress()
	if !waiting || gone != s.gone {
		*s = stall{gone: gone}
	} else {
		s.times++
	}
	return s.times == patience
}
