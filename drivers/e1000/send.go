package e1000

import (
	"ringo/drivers/nicio"
	"ringo/network/ether"
)

// maxData is the most bytes that a transmit descriptor is given.
const maxData = 4096

// sender implements nicio.Sender. A frame takes a descriptor for each 4 KiB, and one more if its context differs from
// the previous frame's.
type sender struct {
	ring
	card    *card
	buffer  nicio.SendBuffer
	frames  []sent  // by the index of their first descriptor
	next    uint32  // the descriptor to fill next
	told    uint32  // the one that the card knows of
	oldest  uint32  // the first that the card may not be through with
	context context // the card's; 0 is none
	gone    uint64  // frames that the card is through with, ever
}

// sent is a frame that the card has.
type sent struct {
	last uint32 // the descriptor in which the card says that it is through
	// before is the buffer's mark before the frame. Its own room is freed only with the next
	// frame: with segmentation an 82540EM may say so while it still reads.
	before uint32
}

// empty forgets all frames.
func (s *sender) empty() {
	s.next = 0
	s.told = 0
	s.oldest = 0
	s.context = context{}
	s.buffer.Release(s.buffer.Mark())
}

// reclaim takes back what the card is through with, and reports whether there was anything.
func (s *sender) reclaim() bool {
	gone := s.gone
	for s.oldest != s.next {
		f := s.frames[s.index(s.oldest)]
		if s.state(f.last)&txDD == 0 {
			break
		}
		s.buffer.Release(f.before)
		s.oldest = f.last + 1
		s.gone++
	}
	return s.gone != gone
}

// Put implements nicio.Sender.
func (s *sender) Put(frames []ether.Frame) (taken int) {
	for taken < len(frames) && s.putFrame(&frames[taken]) {
		taken++
	}
	return taken
}

func (s *sender) putFrame(f *ether.Frame) bool {
	if f.Segment != ether.Whole {
		return s.putLarge(f)
	}
	if !f.Checksum {
		return s.write(f, context{}, 0, 0) != nil
	}
	return s.write(f, s.card.context(f.Offload), txTXSM, 0) != nil
}

// write copies a frame into the ring and gives the copy, or nil if there is no room. It needs
// the context want unless that is 0. Header is how many of its bytes each segment repeats.
func (s *sender) write(f *ether.Frame, want context, flags uint64, header int) []byte {
	before, n := s.buffer.Mark(), uint32(max(f.Len, s.card.shortest))
	for !s.hasRoom(n, f.Priority) {
		if !s.reclaim() {
			return nil
		}
	}
	at := s.buffer.Take(n)
	room := s.buffer.Bytes[at : at+n]
	nicio.Fill(room, f)
	first := s.next
	if want != (context{}) && (want != s.context || header != 0 || s.card.sharesContext) {
		s.put(s.next, want[0], want[1])
		s.next++
		s.context = want
	}
	flags |= s.card.data | txDEXT | txIFCS | uint64(len(room)-header)*s.card.payload
	addr, left := s.buffers.Addr+uint64(at), uint64(len(room))
	for ; left > maxData; addr, left = addr+maxData, left-maxData {
		s.put(s.next, addr, flags|maxData)
		s.next++
	}
	s.put(s.next, addr, flags|txEOP|txRS|left)
	s.frames[s.index(first)] = sent{last: s.next, before: before}
	s.next++
	return room
}

// hasRoom reports whether there are descriptors and memory for a frame of n bytes. The ring is
// never filled up: it would look empty.
func (s *sender) hasRoom(n uint32, priority bool) bool {
	return s.next-s.oldest+2+n/maxData < nicio.Usable(s.size, priority) && (s.buffer.Ready(n) || s.buffer.Prepare(n, priority))
}

// Tell implements nicio.Sender.
func (s *sender) Tell() {
	if s.told != s.next {
		s.told = s.next
		s.setTail(s.next)
	}
}

// Progress implements nicio.Sender.
func (s *sender) Progress() (gone uint64, waiting bool) {
	s.reclaim()
	return s.gone, s.oldest != s.next
}
