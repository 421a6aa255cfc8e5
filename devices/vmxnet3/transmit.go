package vmxnet3

import (
	"ringo/devices/nicio"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/network/packet"
)

// Bounds of a frame and of a batch.
const (
	maxTransmitDescriptors = 256
	batchFrames            = 32
	batchBytes             = 32 << 10 // the frame that passes this is the last
)

// Offload modes.
const (
	offloadNone     = 0 // Linux: VMXNET3_OM_NONE
	offloadChecksum = 2 // Linux: VMXNET3_OM_CSUM
	offloadSegment  = 3 // Linux: VMXNET3_OM_TSO
)

// txDescriptor is a copy of one. The first of a frame has the offloads, and the last the end.
type txDescriptor struct {
	address memory.GPA
	word    uint64
}

func (d *txDescriptor) length() int       { return int((d.word-1)&0x3FFF) + 1 } // 0 stands for 16 KiB
func (d *txDescriptor) generation() uint8 { return uint8(d.word >> 14 & 1) }
func (d *txDescriptor) mode() int         { return int(d.word >> 42 & 3) }
func (d *txDescriptor) ends() bool        { return d.word>>44&1 != 0 }

// argument is the segment size, or the place of the checksum.
func (d *txDescriptor) argument() int { return int(d.word >> 18 & 0x3FFF) }

// headerLength is also where the checksum's sum starts.
func (d *txDescriptor) headerLength() int { return int(d.word >> 32 & 0x3FF) }

func (d *txDescriptor) tag() (tci uint16, insert bool) {
	return uint16(d.word >> 48), d.word>>47&1 != 0
}

// transmitter is what a NIC needs to transmit. NIC.turn guards it.
type transmitter struct {
	nicio.Turn
	first       uint8 // the queue with which the last deferred turn began
	recent      *memory.Recent
	parser      nicio.Parser
	raw         [descriptorSize]byte
	descriptors [maxTransmitDescriptors]txDescriptor

	frames [batchFrames]ether.Frame
	pieces [batchFrames][1][]byte
	n      int // of frames
	bytes  [batchBytes + packet.TagSize + packet.MaxLen]byte
	used   int // of bytes
}

// kick serves a queue for a turn.
func (n *NIC) kick(queue uint8) {
	n.turn.Lock()
	defer n.turn.Unlock()
	n.tx.Turn = nicio.BeginTurn(n.cfg.Memory)
	n.transmit(queue)
}

func (n *NIC) mayTransmit(queue uint8) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mayDMA() && queue < n.txQueues
}

func (n *NIC) reportTransmitted(queue uint8) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.raise(n.txRings[queue].interrupt)
}

// transmit serves a queue for the rest of the turn. turn is held.
func (n *NIC) transmit(queue uint8) {
	if !n.mayTransmit(queue) {
		return
	}
	completed, err := n.serve(queue)
	n.flush()
	if completed {
		n.reportTransmitted(queue)
	}
	if err != nil {
		n.halt(err)
	}
}

// serve takes the frames that are whole, and reports whether it has completed one.
func (n *NIC) serve(queue uint8) (completed bool, err error) {
	t, q := &n.tx, &n.txRings[queue]
	for !t.Spent() {
		after := q.descriptors
		list, last, err := t.fetch(&after)
		if len(list) == 0 {
			return completed, err
		}
		if err := t.assemble(list, &n.sent[queue]); err != nil {
			return completed, err
		}
		q.descriptors = after
		if err := t.complete(&q.completions, last); err != nil {
			return completed, err
		}
		completed = true
		if t.n == batchFrames || t.used >= batchBytes {
			n.flush()
		}
	}
	n.later()
	return completed, nil
}

// fetch copies the descriptors of a frame, and returns the index of the last. It returns none while the end is missing.
func (t *transmitter) fetch(r *ring) (list []txDescriptor, last uint16, err error) {
	for i := range t.descriptors {
		d := &t.descriptors[i]
		t.Work++
		// The generation comes first, since the driver may be writing the descriptor.
		if err := t.recent.ReadAt(t.raw[8:], r.at()+8); err != nil {
			return nil, 0, err
		}
		d.word = le.Uint64(t.raw[8:])
		if d.generation() != r.generation {
			return nil, 0, nil
		}
		if err := t.recent.ReadAt(t.raw[:8], r.at()); err != nil {
			return nil, 0, err
		}
		d.address, last = memory.GPA(le.Uint64(t.raw[:])), r.next
		r.advance()
		if d.ends() {
			return t.descriptors[:i+1], last, nil
		}
	}
	return t.descriptors[:], last, nil
}

// complete gives the descriptors up to one back to the driver.
func (t *transmitter) complete(r *ring, last uint16) error {
	clear(t.raw[:])
	le.PutUint16(t.raw[:], last)
	t.raw[15] = r.generation << 7
	at := r.at()
	r.advance()
	if err := t.recent.WriteAt(t.raw[:12], at); err != nil {
		return err
	}
	return t.recent.WriteAt(t.raw[12:], at+12)
}

// assemble adds the frame of some descriptors to the batch, unless no network could carry it.
func (t *transmitter) assemble(list []txDescriptor, sent *counters) error {
	room, end := t.bytes[t.used:][:packet.TagSize+packet.MaxLen], packet.TagSize
	for i := range list {
		start := end
		end += list[i].length()
		if end > len(room) {
			break
		}
		t.Work += (end - start) >> 10
		if err := t.recent.ReadAt(room[start:end], list[i].address); err != nil {
			return err
		}
	}
	if end < packet.TagSize+packet.HeaderSize || end > len(room) || !list[len(list)-1].ends() {
		sent[countFailed]++
		return nil
	}
	frame, shift := room[packet.TagSize:end], 0
	if tci, insert := list[0].tag(); insert {
		frame, shift = room[:end], packet.TagSize
		copy(frame, frame[packet.TagSize:][:12])
		be.PutUint16(frame[12:], packet.TypeVLAN)
		be.PutUint16(frame[14:], tci)
	}
	offload, ok := t.offloadOf(frame, &list[0], shift)
	if !ok {
		sent[countFailed]++
		return nil
	}
	if offload.Segment != ether.Whole {
		sent.add(countSegmented, len(frame))
		t.Work += len(frame) / int(offload.SegmentSize) / 4
	}
	sent.addFrame(ether.MAC(frame), len(frame))
	t.frames[t.n] = ether.Frame{Pieces: append(t.pieces[t.n][:0], frame), Len: len(frame), Offload: offload}
	t.n, t.used = t.n+1, t.used+end
	return nil
}

// offloadOf returns what is left to the link. shift is how far an inserted tag has moved the headers.
func (t *transmitter) offloadOf(frame []byte, d *txDescriptor, shift int) (o ether.Offload, ok bool) {
	switch d.mode() {
	case offloadNone:
		return o, true
	case offloadSegment:
		return t.parser.Segmentation(frame, uint16(d.argument()))
	case offloadChecksum:
		return t.parser.Checksum(frame, d.headerLength()+shift, d.argument()+shift), true
	}
	return o, false
}

// flush sends the batch. Frames for which the link has no room are lost, as on a wire.
func (n *NIC) flush() {
	batch := n.tx.frames[:n.tx.n]
	n.tx.n, n.tx.used = 0, 0
	if len(batch) != 0 {
		n.cfg.Link.Send(batch)
	}
}
