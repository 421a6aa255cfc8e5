package tcp

import (
	"slices"
	"time"
)

const (
	// ownScale lets the window reach maxBuffer.
	ownScale = 8
	// ackDelay is how long the acknowledgement of one segment waits for data that could carry it.
	ackDelay = 10 * time.Millisecond
	// shortMessage is less than a peer's initial congestion window.
	shortMessage = 12 << 10
	// maxHoles bounds the extents that have arrived out of order.
	maxHoles = 512
	// duplicateThreshold is the number of duplicate acknowledgements that mean a loss.
	duplicateThreshold = 3
)

// extent is a part of a stream.
type extent struct{ from, to int64 }

// receiver is the way in.
type receiver struct {
	buffer ring
	base   uint32 // the sequence number of offset 0
	scale  uint8
	sack   bool

	read, nxt int64    // the user has read up to there; all has arrived up to there
	lent      int64    // bytes after read that the user has borrowed
	pushed    bool     // the last segment was all that the peer had to send
	fin       bool     // it has arrived, at nxt
	ahead     []extent // in the buffer beyond a hole, in order and apart
	latest    int64    // the offset that came last out of order
	duplicate extent   // to be reported (RFC 2883)

	acknowledged, advertised int64 // the last acknowledgement, and the end of its window
	acks                     int   // how many are due at once
	ackAt                    time.Duration
}

func (r *receiver) init() { r.buffer.size, r.ackAt = receiveBuffer, never }

// expected is nxt in sequence space, where a FIN counts.
func (r *receiver) expected() int64 {
	if r.fin {
		return r.nxt + 1
	}
	return r.nxt
}

// edge is the end of what the buffer takes.
func (r *receiver) edge() int64 { return r.read + r.buffer.size }

// highest is the end of what the buffer has.
func (r *receiver) highest() int64 {
	if len(r.ahead) > 0 {
		return r.ahead[len(r.ahead)-1].to
	}
	return r.nxt
}

// receive stores a segment's data, and reports whether its FIN was taken. A FIN beyond a hole is not.
func (r *receiver) receive(s *segment, at int64) bool {
	end := at + int64(s.length)
	from, to := max(at, r.nxt), min(end, r.edge())
	switch {
	case from >= to:
		r.acks = max(r.acks, 1)
	case from == r.nxt:
		s.copyTo(&r.buffer, from, int(from-at), int(to-from))
		r.nxt = to
		if len(r.ahead) > 0 {
			r.closeHole()
		}
	default:
		if r.keep(extent{from, to}) {
			s.copyTo(&r.buffer, from, 0, int(to-from))
		}
		if r.acks == 0 || !r.sack && r.acks < duplicateThreshold {
			r.acks++
		}
	}
	if s.flags&flagFIN == 0 || end != r.nxt {
		return false
	}
	r.fin, r.ahead, r.acks = true, nil, 1
	return true
}

func (r *receiver) closeHole() {
	n := 0
	for ; n < len(r.ahead) && r.ahead[n].from <= r.nxt; n++ {
		r.nxt = max(r.nxt, r.ahead[n].to)
	}
	r.ahead, r.acks = slices.Delete(r.ahead, 0, n), 1
}

// keep notes data beyond a hole; false if it is known, or there are too many holes.
func (r *receiver) keep(e extent) bool {
	i := len(r.ahead)
	for i > 0 && r.ahead[i-1].to >= e.from {
		i--
	}
	if i < len(r.ahead) && r.ahead[i].from <= e.from && e.to <= r.ahead[i].to {
		r.duplicate, r.latest = e, e.from
		return false
	}
	j, merged := i, e
	for ; j < len(r.ahead) && r.ahead[j].from <= e.to; j++ {
		merged = extent{min(merged.from, r.ahead[j].from), max(merged.to, r.ahead[j].to)}
	}
	if i == j && len(r.ahead) == maxHoles {
		return false
	}
	r.ahead, r.latest = slices.Replace(r.ahead, i, j, merged), e.from
	return true
}

// take passes the user what has arrived.
func (r *receiver) take(p []byte) int {
	a, b := r.buffer.view(r.read, min(r.nxt, r.read+int64(len(p))))
	n := copy(p, a)
	if len(b) > 0 {
		n += copy(p[n:], b)
	}
	r.read += int64(n)
	return n
}

// offered is the end of the largest window that can be advertised now.
func (r *receiver) offered() int64 { return min(r.edge(), r.nxt+0xFFFF<<r.scale) }

// windowUpdateDue reports whether the window that the peer knows has become small, and can be doubled.
func (r *receiver) windowUpdateDue() bool {
	known, possible := max(r.advertised-r.nxt, 0), r.offered()-r.nxt
	return possible >= 2*known && possible >= receiveBuffer/4 && !r.fin
}

// advertise notes that an acknowledgement is sent, and gives its window field. The window opens only
// in large steps (RFC 9293, section 3.8.6.2.2).
func (r *receiver) advertise() uint16 {
	if to := r.offered(); to < r.advertised || to-r.nxt >= receiveBuffer/4 {
		r.advertised = to
	}
	r.acknowledged, r.ackAt = r.expected(), never
	return uint16(max(r.advertised-r.nxt, 0) >> r.scale)
}

// appendSACK appends the option, if there is something to report: a duplicate, then the extent that
// has grown last and those before it.
func (r *receiver) appendSACK(o []byte) []byte {
	const maxBlocks = 3
	duplicate := r.duplicate
	r.duplicate = (extent{})
	if !r.sack || len(r.ahead) == 0 && duplicate == (extent{}) {
		return o
	}
	start := len(o)
	o = append(o, optionNOP, optionNOP, optionSACK, 2)
	add := func(e extent) {
		o = be.AppendUint32(be.AppendUint32(o, r.base+uint32(e.from)), r.base+uint32(e.to))
		o[start+3] += 8
	}
	if duplicate != (extent{}) {
		add(duplicate)
	}
	i := len(r.ahead) - 1
	for i > 0 && r.ahead[i].from > r.latest {
		i--
	}
	for n := len(r.ahead); n > 0 && o[start+3] < 8*maxBlocks; n-- {
		add(r.ahead[i])
		i = (i + len(r.ahead) - 1) % len(r.ahead)
	}
	return o
}
