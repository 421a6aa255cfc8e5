package e1000e

import (
	"ringo/devices/nicio"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/network/packet"
)

const tctlEnable = 1 << 1

// Bounds of a frame and of a batch.
const (
	maxTransmitDescriptors = 256
	batchFrames            = 32
	batchBytes             = 32 << 10 // the frame that passes this is the last
)

// Bits of a transmit descriptor's command, options and status.
const (
	txEnd      = 1 << 0
	txChecksum = 1 << 2 // in a legacy descriptor
	txSegment  = 1 << 2 // in the others
	txReport   = 1 << 3
	txExtended = 1 << 5
	txTag      = 1 << 6

	txIPChecksum, txTransportChecksum = 1 << 0, 1 << 1

	txDone, txStatusAt = 1, 12
)

// descriptor is a legacy, context or data descriptor (sections 7.2.10 and 7.2.11).
type descriptor [descriptorSize]byte

func (d *descriptor) is(command byte) bool { return d[11]&command != 0 }
func (d *descriptor) isContext() bool      { return d.is(txExtended) && d[10]>>4 == 0 }

func (d *descriptor) length() int {
	if d.is(txExtended) {
		return int(le.Uint32(d[8:]) & 0xF_FFFF)
	}
	return int(le.Uint16(d[8:]))
}

// offloadContext is what context descriptors have said. Both queues share it. NIC.turn guards it.
type offloadContext struct {
	ip, transport uint32 // each a start, the place of the checksum, and the last byte
	mss           uint16
}

// load takes a context descriptor. Drivers disagree on whether one for TSO replaces the checksum
// context, so after it there are no offsets, and each frame's own headers count.
func (c *offloadContext) load(d *descriptor) {
	if d.is(txSegment) {
		*c = offloadContext{mss: le.Uint16(d[14:])}
		return
	}
	c.ip, c.transport = le.Uint32(d[0:]), le.Uint32(d[4:])
}

// transmitter is what a NIC needs to transmit. NIC.turn guards it, and it holds nothing between turns.
type transmitter struct {
	settings
	nicio.Turn
	parser      parser
	descriptors [maxTransmitDescriptors]descriptor

	frames [batchFrames]ether.Frame
	pieces [batchFrames][1][]byte
	n      int // of frames
	bytes  [batchBytes + packet.TagSize + packet.MaxLen]byte
	used   int // of bytes
}

// settings are what a turn needs of the registers.
type settings struct {
	tagging, reportAll bool
	tagType            uint16
}

// transmit serves both queues for one turn. The caller works for this guest alone.
func (n *NIC) transmit() {
	n.turn.Lock()
	defer n.turn.Unlock()
	for i, reg := range [...]int{regTxRing0, regTxRing1} {
		q, ok := n.beginTransmit(reg)
		if !ok {
			continue
		}
		reported, err := n.serve(&q)
		n.flush()
		n.endTransmit(reg, &q, reported, causeTxQ0<<i)
		if err != nil {
			n.halt(err)
		}
	}
}

func (n *NIC) beginTransmit(reg int) (q ring, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := &n.regs
	n.tx.settings = settings{r[regCTRL]&ctrlVLAN != 0, r[regIVAR]&ivarEveryWriteBack != 0, uint16(r[regVET])}
	q = r.ring(reg)
	return q, q.owned() != 0 && r[regTCTL]&tctlEnable != 0 && n.mayDMA()
}

func (n *NIC) endTransmit(reg int, q *ring, reported bool, own uint32) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.regs[reg+ringHead] = uint32(q.head)
	var causes uint32
	if reported {
		causes = n.queueCause(own, causeTXDW)
	}
	if q.owned() == 0 {
		causes |= causeTXQE
	}
	n.raise(causes)
}

// serve takes the frames that are complete, and reports whether it has written a descriptor back.
func (n *NIC) serve(q *ring) (reported bool, err error) {
	t, space := &n.tx, n.cfg.Memory
	for t.Turn = nicio.BeginTurn(space); q.owned() != 0; {
		if t.Spent() {
			n.later()
			break
		}
		list, err := n.fetch(q)
		if err == nil {
			err = n.assemble(list)
		}
		if err != nil || len(list) == 0 {
			return reported, err
		}
		for i := range list {
			if list[i].is(txReport) || t.reportAll {
				if err := space.WriteAt([]byte{txDone}, q.at(i)+txStatusAt); err != nil {
					return reported, err
				}
				reported = true
			}
		}
		q.advance(len(list))
		if t.n == batchFrames || t.used >= batchBytes {
			n.flush()
		}
	}
	return reported, nil
}

// fetch copies a context descriptor or the descriptors of a frame; none while its end is missing.
func (n *NIC) fetch(q *ring) ([]descriptor, error) {
	list := n.tx.descriptors[:min(q.owned(), maxTransmitDescriptors)]
	for i := range list {
		d := &list[i]
		if err := n.cfg.Memory.ReadAt(d[:], q.at(i)); err != nil {
			return nil, err
		}
		n.tx.Work++
		if d.isContext() && i == 0 || !d.isContext() && d.is(txEnd) || i == maxTransmitDescriptors-1 {
			return list[:i+1], nil
		}
	}
	return nil, nil
}

// assemble adds the frame of some descriptors to the batch, unless no network could carry it.
func (n *NIC) assemble(list []descriptor) error {
	t := &n.tx
	room := t.bytes[t.used:][:packet.TagSize+packet.MaxLen]
	var first, last, tagged *descriptor
	end := packet.TagSize
	for i := range list {
		d := &list[i]
		if d.isContext() {
			n.context.load(d)
			continue
		}
		last = d
		if first == nil {
			first = d
		}
		if d.is(txTag) && t.tagging {
			tagged = d
		}
		start := end
		end += d.length()
		if end <= len(room) {
			t.Work += d.length() >> 10
			if err := n.cfg.Memory.ReadAt(room[start:end], memory.GPA(le.Uint64(d[:]))); err != nil {
				return err
			}
		}
	}
	if end < packet.TagSize+packet.HeaderSize || end > len(room) || !last.is(txEnd) {
		return nil
	}
	frame := room[packet.TagSize:end]
	segment := first.is(txExtended) && first.is(txSegment)
	if !segment {
		c := n.context
		if c.ip|c.transport == 0 && first.is(txExtended) {
			c = t.parser.checksumContext(frame)
		}
		c.insertChecksums(frame, first, last)
	}
	if tagged != nil {
		frame = room[:end]
		copy(frame, frame[packet.TagSize:][:12])
		be.PutUint16(frame[12:], t.tagType)
		be.PutUint16(frame[14:], le.Uint16(tagged[14:]))
	}
	f := ether.Frame{Pieces: append(t.pieces[t.n][:0], frame), Len: len(frame)}
	if segment {
		var ok bool
		if f.Offload, ok = t.parser.Segmentation(frame, n.context.mss); !ok {
			return nil
		}
		t.Work += len(frame) / int(f.SegmentSize) / 4
	}
	t.frames[t.n] = f
	t.n, t.used = t.n+1, t.used+end
	return nil
}

// insertChecksums does what the first and the last descriptor of a frame ask for.
func (c *offloadContext) insertChecksums(frame []byte, first, last *descriptor) {
	if !first.is(txExtended) {
		if last.is(txChecksum) {
			nicio.InsertChecksum(frame, int(last[13]), int(last[10]), 0, true)
		}
		return
	}
	if first[13]&txIPChecksum != 0 && c.ip != 0 {
		nicio.InsertChecksum(frame, int(byte(c.ip)), int(byte(c.ip>>8)), int(c.ip>>16), false)
	}
	if first[13]&txTransportChecksum != 0 && c.transport != 0 {
		nicio.InsertChecksum(frame, int(byte(c.transport)), int(byte(c.transport>>8)), int(c.transport>>16), true)
	}
}

// flush sends the batch. Frames for which the link has no room are lost, as on a wire.
func (n *NIC) flush() {
	batch := n.tx.frames[:n.tx.n]
	n.tx.n, n.tx.used = 0, 0
	if len(batch) != 0 && n.countTransmitted(batch) {
		n.cfg.Link.Send(batch)
	}
}

// countTransmitted counts frames as they are on a wire; false if the PHY is off.
func (n *NIC) countTransmitted(batch []ether.Frame) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.phy.powered() {
		return false
	}
	for i := range batch {
		f := &batch[i]
		to, length := ether.MAC(f.Pieces[0]), f.Len
		if f.Segment != ether.Whole {
			header, mss := int(f.HeaderLen), int(f.SegmentSize)
			full := max(length-header-1, 0) / mss
			n.regs.count(&transmitted, to, full, header+mss)
			n.regs.add(regTSCTC, 1)
			length -= full * mss
		}
		n.regs.count(&transmitted, to, 1, length)
	}
	return true
}
