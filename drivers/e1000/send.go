package e1000

import "ringo/network/ether"

// sender is the way out.
type sender struct {
	ring    ring
	next    uint32  // the descriptor to fill next
	oldest  uint32  // the first that the card may not be through with
	flags   uint64  // of the frame that is being written
	context context // the card's; 0 is none
	// contexts says which descriptors are such: the card does not tell when it is
	// through with one, and goes on to the frame behind it.
	contexts [ringSize]bool
	gone     uint64 // descriptors that the card is through with, ever
}

func (s *sender) start() {
	s.next, s.oldest, s.context, s.contexts = 0, 0, context{}, [ringSize]bool{}
	for i := range uint32(ringSize) {
		s.ring.put(i, 0, 0)
	}
}

// room is how many descriptors are free. The ring is never filled up: it would
// look empty.
func (s *sender) room() uint32 { return (s.oldest + ringSize - 1 - s.next) % ringSize }

// reclaim takes back what the card is through with.
func (s *sender) reclaim() {
	for s.oldest != s.next {
		last := s.oldest
		if s.contexts[last] {
			last = after(last)
		}
		if s.ring.state(last)&txDD == 0 {
			return
		}
		s.gone += uint64((last-s.oldest)%ringSize) + 1
		s.oldest = after(last)
	}
}

// Spare implements nicio.Hardware.
func (c *card) Spare() bool {
	s := &c.sender
	if s.room() <= ringSize/8 {
		s.reclaim()
	}
	return s.room() > ringSize/8
}

// Buffer implements nicio.Hardware. A frame takes two descriptors if its checksum is
// not where that of the one before was.
func (c *card) Buffer(o ether.Offload) []byte {
	s := &c.sender
	if s.room() < 2 {
		s.reclaim()
	}
	if s.room() < 2 {
		return nil
	}
	s.flags = c.data | txDEXT | txEOP | txIFCS | txRS
	if o.Checksum {
		s.flags |= txTXSM
		if want := c.context(o); want != s.context {
			s.ring.put(s.next, want[0], want[1])
			s.contexts[s.next] = true
			s.next = after(s.next)
			s.context = want
		}
	}
	b, _ := s.ring.buffer(s.next)
	return b
}

// Put implements nicio.Hardware.
func (c *card) Put(length int) {
	s := &c.sender
	_, addr := s.ring.buffer(s.next)
	s.ring.put(s.next, addr, s.flags|uint64(length)*c.length)
	s.contexts[s.next] = false
	s.next = after(s.next)
}

// Tell implements nicio.Hardware.
func (c *card) Tell() { c.regs.Store32(regTDT, c.sender.next) }

// Progress implements nicio.Hardware.
func (c *card) Progress() (gone uint64, waiting bool) {
	s := &c.sender
	s.reclaim()
	return s.gone, s.oldest != s.next
}
