package output

import (
	"sync"
	"sync/atomic"

	"ringo/network/ether"
)

// sendBatch is how many frames are passed on together.
const sendBatch = 32

// frames holds copies of frames, in buffers that are reused.
type frames struct {
	list   []ether.Frame
	pieces [][]byte
	data   []byte
}

func (s *frames) size() int { return len(s.data) + itemCost*len(s.list) }

// add copies frames while they fit into room bytes, and returns how many.
func (s *frames) add(batch []ether.Frame, room int) int {
	for i, f := range batch {
		room -= f.Len + itemCost
		if room < 0 {
			return i
		}
		at := len(s.data)
		for _, p := range f.Pieces {
			s.data = append(s.data, p...)
		}
		n := len(s.pieces)
		s.pieces = append(s.pieces, s.data[at:len(s.data):len(s.data)])
		f.Pieces = s.pieces[n : n+1 : n+1]
		s.list = append(s.list, f)
	}
	return len(batch)
}

func (s *frames) reset() {
	clear(s.list)
	clear(s.pieces)
	s.list, s.pieces, s.data = s.list[:0], s.pieces[:0], s.data[:0]
}

// sendFrames passes the frames to their links, in order.
func (b *batch) sendFrames() {
	for from, to := 0, 0; from < len(b.links); from = to {
		for to < min(len(b.links), from+sendBatch) && b.links[to] == b.links[from] {
			to++
		}
		b.links[from].Link.Send(b.frames.list[from:to])
	}
}

// Link is a NIC's link behind a Gate.
type Link struct {
	ether.Link
	gate  *Gate
	input input
}

// Link puts the Gate in front of a link.
func (g *Gate) Link(l ether.Link) *Link { return &Link{Link: l, gate: g} }

// Send implements ether.Port.
func (l *Link) Send(batch []ether.Frame) int {
	if !l.gate.holding.Load() {
		return l.Link.Send(batch)
	}
	return l.hold(batch)
}

func (l *Link) hold(batch []ether.Frame) int {
	g := l.gate
	if !g.lockIfHolding() {
		return l.Link.Send(batch)
	}
	defer g.mu.Unlock()
	b := g.open
	before := b.frames.size()
	n := b.frames.add(batch, maxFrames-g.used.frames)
	g.used.frames += b.frames.size() - before
	for range n {
		b.links = append(b.links, l)
	}
	g.demand()
	return n
}

// Connect implements ether.Link, except that no frame is lost while the NIC is paused for a checkpoint.
func (l *Link) Connect(to ether.Port) {
	in := &l.input
	switch {
	case in.connected && l.gate.pausing.Load():
		in.set(to)
	case to != nil && l.gate.engaged.Load():
		in.set(to)
		in.connected = true
		l.Link.Connect(in)
	default:
		in.connected = false
		l.Link.Connect(to)
	}
}

// input passes incoming frames to a NIC, or queues them while the NIC is paused.
type input struct {
	connected bool // to the link; belongs to the caller of Connect
	nic       atomic.Pointer[ether.Port]

	state  sync.RWMutex // guards paused; held for reading during Send
	paused bool
	mu     sync.Mutex // guards queue among the readers of state
	queue  frames
}

// set delivers the queue to a NIC, and passes later frames to it. With nil it starts to queue.
func (in *input) set(to ether.Port) {
	in.state.Lock()
	defer in.state.Unlock()
	if in.paused = to == nil; in.paused {
		return
	}
	in.nic.Store(&to)
	for list := in.queue.list; len(list) > 0; list = list[min(len(list), sendBatch):] {
		to.Send(list[:min(len(list), sendBatch)])
	}
	in.queue.reset()
}

// Features implements ether.Port.
func (in *input) Features() ether.Features { return (*in.nic.Load()).Features() }

// Send implements ether.Port.
func (in *input) Send(batch []ether.Frame) int {
	in.state.RLock()
	defer in.state.RUnlock()
	if !in.paused {
		return (*in.nic.Load()).Send(batch)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.queue.add(batch, maxInput-in.queue.size())
}
