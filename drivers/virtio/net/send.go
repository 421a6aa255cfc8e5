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
func (s *sender) Put(f *ether.Frame) bool {
	var room []byte
	var at uint32
	for {
		if uint32(s.next-s.oldest) < nicio.Usable(uint32(len(s.slots)), f) {
			if room, at = s.buffer.Claim(headerSize, f); room != nil {
				break
			}
		}
		if !s.reclaim() {
			return false
		}
	}
	i := s.index(s.next)
	s.next++
	s.slots[i] = slot{mark: s.buffer.Mark()}
	s.q.Offer(i, s.addr+uint64(at), uint32(len(room)))
	h := (*header)(room)
	*h = header{}
	if f.Checksum {
		h.write(&f.Offload)
	}
	nicio.Fill(room[headerSize:], f)
	return true
}

func (s *sender) index(frame uint64) int { return int(frame) & (len(s.slots) - 1) }

// reclaim takes back what the device has sent, and tells whether that has made room.
func (s *sender) reclaim() bool {
	for {
		i, _, ok := s.q.Poll()
		if !ok {
			break
		}
		if i < len(s.slots) {
			s.slots[i].done = true
		}
	}
	oldest := s.oldest
	for oldest != s.next && s.slots[s.index(oldest)].done {
		oldest++
	}
	if oldest == s.oldest {
		return false
	}
	s.oldest = oldest
	s.buffer.Release(s.slots[s.index(oldest-1)].mark)
	return true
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
