package xhci

// interrupter is the event ring with its registers.
type interrupter struct {
	management, moderation, tableSize uint32
	table, dequeue                    uint64
	// The ring's one segment is read from the table for the first event after the table was set.
	segment         uint64
	length, enqueue uint32 // in TRBs; length is 0 until then
	producerCycle   bool
}

// IMAN, and the flag of ERDP.
const (
	interruptPending = 1 << 0
	interruptEnabled = 1 << 1
	handlerBusy      = 1 << 3
)

func (c *Controller) writeInterrupter(off uint64, v uint32) {
	switch off {
	case regManagement:
		c.management = c.management&^v&interruptPending | v&interruptEnabled
	case regModeration: // ignored: a tablet causes few events, and the host's controller moderates the others
		c.moderation = v
	case regTableSize:
		c.tableSize = v & 0xFFFF
	case regTable, regTable + 4:
		setHalf(&c.table, off, v)
		c.table, c.length = c.table&^0x3F, 0
	case regDequeue + 4:
		setHalf(&c.dequeue, off, v)
	case regDequeue:
		setHalf(&c.dequeue, off, v&^handlerBusy|uint32(c.dequeue)&^v&handlerBusy)
		if c.length != 0 && c.dequeue&^0xF != c.eventAt(c.enqueue) {
			c.raise()
		}
	}
	c.signal()
}

func (i *interrupter) eventAt(index uint32) uint64 { return i.segment + uint64(index)*trbSize }

// openSegment reads the segment table if that was not done yet.
func (c *Controller) openSegment() bool {
	var entry [16]byte
	if c.length != 0 || c.tableSize == 0 || !c.read(entry[:], c.table) {
		return c.length != 0
	}
	c.segment, c.length = le.Uint64(entry[:])&^0x3F, uint32(le.Uint16(entry[8:]))
	c.enqueue, c.producerCycle = 0, true
	return c.length != 0
}

// hasRoom reports whether the ring has room for n more events, or is at least half empty.
func (i *interrupter) hasRoom(n int) bool {
	if i.length == 0 {
		return true
	}
	free := (uint32((i.dequeue-i.segment)/trbSize) + i.length - i.enqueue - 1) % i.length
	return free >= min(uint32(n), i.length/2)
}

// post puts an event on the ring and interrupts.
func (c *Controller) post(event trb) {
	if !c.running() || !c.openSegment() {
		return
	}
	next := (c.enqueue + 1) % c.length
	if c.eventAt(next) == c.dequeue&^0xF {
		c.fail()
		return
	}
	if c.producerCycle {
		event.control |= trbCycle
	}
	b := le.AppendUint32(le.AppendUint32(le.AppendUint64(make([]byte, 0, trbSize), event.parameter), event.status), event.control)
	if at := c.eventAt(c.enqueue); !c.write(b[:12], at) || !c.write(b[12:], at+12) { // the cycle bit comes last
		return
	}
	c.enqueue, c.producerCycle = next, c.producerCycle != (next == 0)
	c.raise()
	c.signal()
}

// raise makes the interrupt pending, unless the driver is still handling the last one.
func (c *Controller) raise() {
	if c.dequeue&handlerBusy == 0 {
		c.dequeue |= handlerBusy
		c.management |= interruptPending
		c.status |= statusEvent
	}
}

func (c *Controller) interrupting() bool {
	return c.management == interruptPending|interruptEnabled && c.command&commandInterrupts != 0
}

// signal sends a pending interrupt. A message clears it.
func (c *Controller) signal() {
	if c.interrupting() && c.function.MSIEnabled() {
		c.management &^= interruptPending
		c.function.SignalMSI()
	}
	c.driveINTx()
}

func (c *Controller) driveINTx() { c.function.SetINTx(c.interrupting()) }
