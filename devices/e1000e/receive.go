package e1000e

import (
	"hash/crc32"

	"ringo/devices/backlog"
	"ringo/devices/nicio"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/network/packet"
)

// receiver is what a NIC needs to receive. NIC.mu guards it.
type receiver struct {
	backlog backlog.Queue
	parser  parser
	frame   [maxLongFrame + fcsSize]byte
	filled  [maxReceiveDescriptors][splitBuffers]uint16 // bytes in each buffer
	places  [maxReceiveDescriptors][2]memory.Spot       // of each descriptor in the ring, during deliver
	absent  memory.GPA                                  // for outcome nicio.PageAbsent
	causes  uint32                                      // that are not raised yet
}

// port is the NIC as its link sees it.
type port NIC

// Features asks for frames as they are on a wire.
func (p *port) Features() ether.Features { return ether.Features{MTU: p.cfg.Link.Features().MTU} }

// Send copies frames into the driver's buffers or the backlog, with one interrupt for all.
func (p *port) Send(batch []ether.Frame) (taken int) {
	n := (*NIC)(p)
	for taken < len(batch) && n.take(&batch[taken], len(batch)-taken) {
		taken++
	}
	n.reportReceived()
	return taken
}

// take is false if there is no room for f, which is the first of so many that are then missed.
func (n *NIC) take(f *ether.Frame, frames int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.mayDMA() || n.regs[regRCTL]&rctlEnable == 0 || !n.linkUp() {
		return false
	}
	if !n.regs.accepts(f) {
		return true
	}
	if n.rx.backlog.Empty() { // else a write to the tail or a deferred turn is due
		switch o, _ := n.deliver(f, f.Len/smallestBuffer+2); o {
		case nicio.Consumed:
			return true
		case nicio.PageAbsent, nicio.TooCostly:
			n.later()
		}
	}
	if n.rx.backlog.Push(f) {
		return true
	}
	n.regs.add(regMPC, frames)
	n.rx.causes |= causeRXO
	return false
}

func (n *NIC) reportReceived() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if causes := n.rx.causes; causes != 0 {
		n.rx.causes = 0
		n.raise(causes)
	}
}

// drain gives the driver what waits, for one turn.
func (n *NIC) drain(deferred bool) {
	if deferred { // Pause waits for it, as the VM's owner does for vCPUs
		n.turn.Lock()
		defer n.turn.Unlock()
	}
	defer n.reportReceived()
	if err := nicio.Drain(n.cfg.Memory, n.task, deferred, n.deliverFirst); err != nil {
		n.halt(err)
	}
}

// deliverFirst tries the first frame of the backlog.
func (n *NIC) deliverFirst() (o nicio.Outcome, absent memory.GPA, work int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.rx.backlog.Empty() || !n.mayDMA() {
		return nicio.NoBuffers, 0, 0
	}
	f := n.rx.backlog.Front()
	o, work = n.deliver(f, maxReceiveDescriptors)
	work += 1 + f.Len>>10
	if o == nicio.Consumed {
		n.rx.backlog.Pop()
	}
	return o, n.rx.absent, work
}

// deliver copies a frame into as many descriptors as it takes, up to limit, and says how many it has
// read. Unless the frame is consumed, the driver sees nothing of it. mu is held.
func (n *NIC) deliver(f *ether.Frame, limit int) (o nicio.Outcome, used int) {
	q, layout := n.regs.ring(regRxRing), n.regs.receiveLayout()
	if q.owned() < layout.step {
		return nicio.NoBuffers, 0
	}
	data, last := n.prepare(f)
	space := n.cfg.Memory
	defer space.Leave(space.Enter()) // the descriptors stay until they are written back
	for ; len(data) > 0; used++ {
		if used == maxReceiveDescriptors || (used+1)*layout.step >= q.size { // it could wait for ever
			n.regs.add(regMPC, 1)
			return nicio.Consumed, used
		}
		if used == limit {
			return nicio.TooCostly, used
		}
		if q.owned() < (used+1)*layout.step {
			return nicio.NoBuffers, used
		}
		var ok bool
		if data, ok = n.fill(&q, &layout, used, data); !ok {
			return nicio.PageAbsent, used
		}
	}
	for i := range used {
		c := completion{status: rxDone}
		if i == used-1 {
			c = last
		}
		layout.writeBack(space, &n.rx.places[i], c, &n.rx.filled[i])
		q.advance(layout.step)
	}
	n.regs[regRxRing+ringHead] = uint32(q.head)
	n.regs.count(&received, ether.MAC(n.rx.frame[:]), 1, f.Len)
	n.rx.causes |= n.queueCause(causeRxQ0, causeRXT0)
	if q.owned() <= q.size>>(1+n.regs[regRCTL]>>8&3) {
		n.rx.causes |= causeRXDMT0
	}
	return nicio.Consumed, used
}

// prepare makes the bytes that the driver gets of a frame, and what its last descriptor says.
func (n *NIC) prepare(f *ether.Frame) ([]byte, completion) {
	r, data := &n.regs, n.rx.frame[:0]
	for _, p := range f.Pieces {
		data = append(data, p...)
	}
	c := completion{status: rxDone | rxEnd | n.rx.parser.verify(data, r[regRXCSUM])}
	if tci, ok := r.tag(data); ok && r[regCTRL]&ctrlVLAN != 0 {
		c.status, c.tag = c.status|rxTagged, tci
		data = append(data[:12], data[12+packet.TagSize:]...)
	}
	if end := len(data); end < minFrame {
		data = data[:minFrame]
		clear(data[end:])
	}
	if r[regRCTL]&rctlStripFCS == 0 {
		data = le.AppendUint32(data, crc32.ChecksumIEEE(data))
	}
	return data, c
}

// fill copies into the buffers of the frame's descriptor number i, and returns what is left. It is
// false if a page is absent.
func (n *NIC) fill(q *ring, layout *receiveLayout, i int, data []byte) ([]byte, bool) {
	var d [2 * descriptorSize]byte
	for half := range layout.step {
		at := q.at(i*layout.step + half)
		place, ok := n.cfg.Memory.Locate(at, descriptorSize)
		if !ok {
			n.rx.absent = at
			return nil, false
		}
		n.rx.places[i][half] = place
		copy(d[half*descriptorSize:], place.Bytes)
	}
	for b, size := range layout.sizes {
		at := memory.GPA(le.Uint64(d[8*b:]))
		if at == 0 || layout.format == split && b == 0 && i > 0 { // only a frame's first has a header
			size = 0
		}
		size = min(size, len(data))
		if absent, ok := nicio.CopyOut(n.cfg.Memory, data[:size], at); !ok {
			n.rx.absent = absent
			return nil, false
		}
		n.rx.filled[i][b], data = uint16(size), data[size:]
	}
	return data, true
}
