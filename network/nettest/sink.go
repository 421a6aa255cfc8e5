package nettest

import (
	"slices"
	"sync"

	"ringo/network/ether"
)

// All is the features of a port that takes everything.
var All = ether.Features{Checksum: true, TCP4: true, TCP6: true, UDP: true, MTU: 1500}

// Sink is a port that keeps what it gets.
type Sink struct {
	Takes ether.Features
	Room  int // frames that it takes of each batch; 0 is all

	mu     sync.Mutex
	frames []Got
}

// Got is a frame that has arrived, in one piece.
type Got struct {
	Data []byte
	ether.Offload
}

// Features is Takes.
func (s *Sink) Features() ether.Features { return s.Takes }

// Send copies the frames.
func (s *Sink) Send(batch []ether.Frame) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Room > 0 && len(batch) > s.Room {
		batch = batch[:s.Room]
	}
	for _, f := range batch {
		s.frames = append(s.frames, Got{Data: slices.Concat(f.Pieces...), Offload: f.Offload})
	}
	return len(batch)
}

// Take returns what has arrived since the last call.
func (s *Sink) Take() []Got {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.frames
	s.frames = nil
	return list
}

// Frame makes a frame of bytes, cut at these places; places beyond the end or out
// of order make empty pieces.
func Frame(data []byte, cuts ...int) ether.Frame {
	f := ether.Frame{Len: len(data)}
	for _, at := range cuts {
		at = min(max(at-(f.Len-len(data)), 0), len(data))
		f.Pieces = append(f.Pieces, data[:at:at])
		data = data[at:]
	}
	f.Pieces = append(f.Pieces, data)
	return f
}
