package net

import (
	"math/bits"

	"ringo/drivers/nicio"
	"ringo/drivers/virtio"
	"ringo/network/ether"
	"ringo/network/packet"
)

// sender is the nicio.Sender. A frame of any size is one descriptor, and the slots are used
// in turn.
type sender struct {
	q      *virtio.Queue
	buffer nicio.SendBuffer
	addr   uint64 // of buffer
	slots  []slot // a power of two of them
	// next and oldest count the frames that were put, and those whose room is free again.
	next, oldest uint64
	limit        uint64 // until next is there, any frame finds a slot
}

// slot is a frame that the device has.
type slot struct {
	mark uint32 // of the buffer, behind it
	done bool   // a device may finish frames in any order
}

// newSender makes a queue whose frames take up to budget bytes.
func (c *card) newSender(index, budget int) (*sender, error) {
	q, err := c.v.NewPolledQueue(index, maxSlots, 1)
	if err != nil {
		return nil, err
	}
	if f := c.features(); !f.TCP4 && !f.TCP6 {
		full := q.Slots() * (headerSize + packet.HeaderSize + packet.TagSize + f.MTU)
		budget = min(budget, max(256<<10, 1<<bits.Len(uint(full))))
	}
	b, err := c.alloc(budget)
	if err != nil {
		return nil, err
	}
	return &sender{q: q, buffer: nicio.SendBuffer{Bytes: b.Bytes}, addr: b.Addr, slots: make([]slot, q.Slots())}, nil
}

// Put implements nicio.Sender.
func (s *sender) Put(frames []ether.Frame) (taken int) {
	for i := range frames {
		f := &frames[i]
		n := headerSize + nicio.WireLen(f)
		if (s.next >= s.limit || !s.buffer.Ready(n)) && !s.makeRoom(n, f.Priority) {
			return i
		}
		at, index := s.buffer.Take(n), s.index(s.next)
		s.next++
		s.slots[index] = slot{mark: s.buffer.Mark()}
		s.q.Offer(index, s.addr+uint64(at), n)
		room := s.buffer.Bytes[at : at+n]
		h := (*header)(room)
		*h = header{}
		if f.Checksum {
			h.write(&f.Offload)
		}
		nicio.Fill(room[headerSize:], f)
	}
	return len(frames)
}

// makeRoom reports whether there is a slot and n bytes for a frame.
func (s *sender) makeRoom(n uint32, priority bool) bool {
	s.reclaim()
	size := uint32(len(s.slots))
	s.limit = s.oldest + uint64(nicio.Usable(size, false))
	return uint32(s.next-s.oldest) < nicio.Usable(size, priority) && s.buffer.Prepare(n, priority)
}

func (s *sender) index(frame uint64) int { return int(frame) & (len(s.slots) - 1) }

// reclaim takes back what the device has sent.
func (s *sender) reclaim() {
	oldest := s.oldest + uint64(s.q.PollInTurn(s.index(s.oldest), int(s.next-s.oldest)))
	for i, _, ok := s.q.Poll(); ok; i, _, ok = s.q.Poll() {
		if i < len(s.slots) {
			s.slots[i].done = true
		}
	}
	for oldest != s.next && s.slots[s.index(oldest)].done {
		oldest++
	}
	if oldest != s.oldest {
		s.oldest = oldest
		s.buffer.Release(s.slots[s.index(oldest-1)].mark)
	}
}

// forget frees all room after a reset.
func (s *sender) forget() {
	s.oldest = s.next
	s.buffer.Release(s.buffer.Mark())
}

// Tell implements nicio.Sender.
func (s *sender) Tell() { s.q.Tell() }

// Progress implements nicio.Sender.
func (s *sender) Progress() (gone uint64, waiting bool) {
	s.reclaim()
	return s.oldest, s.oldest != s.next
}
