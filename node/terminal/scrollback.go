package terminal

import (
	"bytes"

	"ringo/memory/budget"
)

// scrollback keeps the newest bytes of a stream. It grows with the stream up
// to its limit. Positions count the bytes of the whole stream, so they stay
// right when old bytes go.
type scrollback struct {
	// ring holds the byte of position p at p%len(ring).
	ring       []byte
	limit      int
	start, end uint64 // positions of the oldest byte that is kept, and after the newest
	// account is charged for the ring beyond firstText. When it refuses, the ring stays as
	// it is, and asks again when it has gone round.
	account *budget.Account
	again   uint64 // position at which the ring asks
}

// firstText is what every scrollback may take.
const firstText = 4 << 10

func ringCharge(size int) uint64 { return uint64(max(size-firstText, 0)) }

// write appends p.
func (s *scrollback) write(p []byte) {
	for len(p) > 0 {
		free := len(s.ring) - int(s.end-s.start)
		if free == 0 && s.grow() {
			continue
		}
		i := s.index(s.end)
		n := min(len(s.ring)-i, len(p))
		if free > 0 {
			n = min(n, free)
		}
		copy(s.ring[i:], p[:n])
		s.end += uint64(n)
		s.start = max(s.start, s.end-min(s.end, uint64(len(s.ring))))
		p = p[n:]
	}
}

// grow makes the ring twice as large, if there is memory for it.
func (s *scrollback) grow() bool {
	old := len(s.ring)
	size := min(2*old, s.limit)
	if old == 0 {
		size = min(firstText, s.limit)
	}
	if size <= old || s.end < s.again {
		return false
	}
	if old > 0 && !s.account.Take(ringCharge(size)-ringCharge(old)) {
		s.again = s.end + uint64(old)
		return false
	}
	s.move(size)
	return true
}

// resize changes the limit and keeps the newest bytes.
func (s *scrollback) resize(limit int) {
	s.limit = limit
	if old := len(s.ring); old > limit {
		s.move(limit)
		s.account.Give(ringCharge(old) - ringCharge(limit))
	}
}

// move gives the stream a ring of another size.
func (s *scrollback) move(size int) {
	next := scrollback{ring: make([]byte, size)}
	s.start = max(s.start, s.end-min(s.end, uint64(size)))
	for at := s.start; at < s.end; {
		at += uint64(copy(next.ring[next.index(at):], s.run(at)))
	}
	s.ring = next.ring
}

// run gives the bytes from a position on that lie together in the ring.
func (s *scrollback) run(at uint64) []byte {
	run := s.ring[s.index(at):]
	return run[:min(uint64(len(run)), s.end-at)]
}

// index is where the byte of a position is in the ring.
func (s *scrollback) index(position uint64) int { return int(position % uint64(len(s.ring))) }

// read copies bytes from position at on, or from the oldest one kept if that
// is newer, and gives the position of the first byte copied.
func (s *scrollback) read(p []byte, at uint64) (n int, first uint64) {
	at = min(max(at, s.start), s.end)
	for n < len(p) && at+uint64(n) < s.end {
		n += copy(p[n:], s.run(at+uint64(n)))
	}
	return n, at
}

// tail is the position at which the newest lines start. Bytes after the last
// line feed are a line too.
func (s *scrollback) tail(lines int) uint64 {
	at := s.end
	if at > s.start && s.ring[s.index(at-1)] == '\n' {
		at-- // ends the last line; starts none
	}
	for ; lines > 0; lines-- {
		feed := s.lastFeed(at)
		if feed < 0 {
			return s.start
		}
		at = uint64(feed)
	}
	return min(at+1, s.end)
}

// line is the position after the last line feed.
func (s *scrollback) line() uint64 {
	if feed := s.lastFeed(s.end); feed >= 0 {
		return uint64(feed) + 1
	}
	return s.start
}

// lastFeed is the position of the last line feed before at, or -1.
func (s *scrollback) lastFeed(at uint64) int64 {
	for at > s.start {
		// The run of the ring that ends before at.
		to := s.index(at-1) + 1
		run := s.ring[max(0, to-int(min(at-s.start, uint64(to)))):to]
		if i := bytes.LastIndexByte(run, '\n'); i >= 0 {
			return int64(at) - int64(len(run)) + int64(i)
		}
		at -= uint64(len(run))
	}
	return -1
}
