package vmxnet3

import (
	"encoding/binary"

	"ringo/drivers/dma"
	"ringo/drivers/nicio"
	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// bytesPerDescriptor sizes the transmit buffer.
const bytesPerDescriptor = 2048

// sender is the nicio.Sender. A frame takes a descriptor for each 16 KiB.
type sender struct {
	ring
	card        *card
	register    uint32 // of its producer index
	completions ring
	data        dma.Block // the data ring, which the device demands and no descriptor refers to
	memory      dma.Block
	buffer      nicio.SendBuffer
	marks       []uint32 // the buffer's mark after a frame, by the index of its last descriptor
	packet      packet.Packet

	next      uint32 // the descriptor to fill next
	told      uint32 // the producer index that the device knows
	oldest    uint32 // the first descriptor that has not completed
	completed uint32 // the completion to read next
	gone      uint64 // completions, ever
}

func (c *card) newSender(queue, size uint32) (s *sender, err error) {
	s = &sender{card: c, register: regTXPROD + queue*regStride, marks: make([]uint32, size)}
	if s.ring, err = c.newRing(size); err != nil {
		return nil, err
	}
	if s.completions, err = c.newRing(size); err != nil {
		return nil, err
	}
	if s.data, err = c.alloc(size * txDataLength); err != nil {
		return nil, err
	}
	s.memory, err = c.alloc(size * bytesPerDescriptor)
	s.buffer.Bytes = s.memory.Bytes
	return s, err
}

// configure empties the queue and describes it to the device.
func (s *sender) configure(q *queueConfig) {
	clear(s.words)
	clear(s.completions.words)
	s.next = 0
	s.told = 0
	s.oldest = 0
	s.completed = 0
	s.buffer.Release(s.buffer.Mark())
	q.rings, q.ringSizes = [2]uint64{s.addr, s.data.Addr}, [2]uint32{s.size, s.size}
	q.completions, q.completionSize = s.completions.addr, s.completions.size
	q.driverData, q.interrupt, q.dataLength = noDriverData, uint8(s.card.interrupts-1), txDataLength
}

// reclaim frees what has been sent, and reports whether there was anything. A completion stands
// for all frames up to the one that it names.
func (s *sender) reclaim() (some bool) {
	for {
		first, _, ok := s.completions.completion(s.completed)
		if !ok {
			return some
		}
		last, ok := s.locate(uint32(first&indexMask), s.oldest, s.next)
		if !ok {
			s.card.failed.Store(true)
			return some
		}
		s.buffer.Release(s.marks[s.index(last)])
		s.oldest, some = last+1, true
		s.completed++
		s.gone++
	}
}

// Put implements nicio.Sender.
func (s *sender) Put(frames []ether.Frame) (taken int) {
	for taken < len(frames) && s.putFrame(&frames[taken]) {
		taken++
	}
	return taken
}

// putFrame reports whether there was room. It drops a frame that the device cannot take. Short
// frames are not padded, since the device would count the padding in their checksums.
func (s *sender) putFrame(f *ether.Frame) bool {
	flags, ok := s.offloads(f)
	if !ok {
		return true
	}
	n := uint32(f.Len)
	for !s.hasRoom(n, f.Priority) {
		if !s.reclaim() {
			return false
		}
	}
	at := s.buffer.Take(n)
	frame := s.buffer.Bytes[at : at+n]
	nicio.Fill(frame, f)
	if flags>>txModeShift == txModeTSO {
		prepareTSO(frame, &s.packet)
	}
	s.describe(s.memory.Addr+uint64(at), n, flags)
	return true
}

// offloads returns the fields of a frame's first descriptor. For TSO it opens s.packet.
func (s *sender) offloads(f *ether.Frame) (flags uint64, ok bool) {
	o := &f.Offload
	if o.Segment != ether.Whole {
		p := &s.packet
		if p.Open(f) != nil || p.Largest() > nicio.MaxMTU {
			return 0, false
		}
		if o = &p.Offload; o.Segment != ether.Whole {
			return txModeTSO<<txModeShift | uint64(o.HeaderLen)<<txHeaderShift | uint64(o.SegmentSize)<<txMSSShift, o.HeaderLen < txMaxOffset
		}
	}
	if !o.Checksum {
		return 0, f.Len > 0
	}
	field := uint64(o.CsumStart) + uint64(o.CsumOffset)
	return txModeChecksum<<txModeShift | uint64(o.CsumStart)<<txHeaderShift | field<<txMSSShift, field < txMaxOffset
}

// prepareTSO takes out of the headers what the device computes for each segment.
func prepareTSO(frame []byte, p *packet.Packet) {
	const ipv4Checksum, ipv6Length = 10, 4
	field := ipv6Length
	if p.Segment == ether.TCP4 {
		field = ipv4Checksum
	}
	binary.BigEndian.PutUint16(frame[p.Network+field:], 0)
	sum := frame[p.CsumStart+p.CsumOffset:][:2] // of the pseudo-header, which loses its length
	binary.BigEndian.PutUint16(sum, offload.Sum(^uint16(p.Len-int(p.CsumStart)), sum))
}

// describe writes the descriptors of a frame, the first one last: the device polls for it.
func (s *sender) describe(addr uint64, n uint32, flags uint64) {
	count := (n + txMaxLength - 1) / txMaxLength
	for i := count; i > 0; {
		i--
		length := min(n-i*txMaxLength, txMaxLength) % txMaxLength // 0 stands for the maximum
		word := uint64(length) | s.generation(s.next+i)<<txGenShift
		if i == count-1 {
			word |= txEOP | txComplete
		}
		if i == 0 {
			word |= flags
		}
		s.put(s.next+i, addr+uint64(i*txMaxLength), word)
	}
	s.next += count
	s.marks[s.index(s.next-1)] = s.buffer.Mark()
}

// hasRoom reports whether there are descriptors and memory for a frame of n bytes. The ring is
// never filled up: it would look empty.
func (s *sender) hasRoom(n uint32, priority bool) bool {
	return s.next-s.oldest+1+n/txMaxLength < nicio.Usable(s.size, priority) && (s.buffer.Ready(n) || s.buffer.Prepare(n, priority))
}

// Tell implements nicio.Sender.
func (s *sender) Tell() {
	if s.told != s.next {
		s.told = s.next
		s.card.data.Store32(s.register, s.index(s.next))
	}
}

// Progress implements nicio.Sender.
func (s *sender) Progress() (gone uint64, waiting bool) {
	s.reclaim()
	return s.gone, s.oldest != s.next
}
