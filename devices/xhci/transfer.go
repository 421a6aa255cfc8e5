package xhci

// Bounds of the work for one doorbell.
const (
	maxDescriptors = 64 // transfer descriptors
	maxChain       = 16 // TRBs of one
)

// ring serves the doorbell of a slot's endpoint.
func (c *Controller) ring(id, index uint8) {
	s := c.slot(id)
	if s == nil || !c.running() {
		return
	}
	e := s.endpoint(index)
	if e != nil && e.state == endpointStopped {
		c.setEndpointState(s, index, endpointRunning)
	}
	if e != nil && e.state == endpointRunning {
		e.rung = true
		if c.host != nil {
			c.host.start(id, index)
		} else {
			c.transfer(id, index)
		}
	}
}

// transfer carries out the descriptors that the driver has queued and the tablet has data for.
func (c *Controller) transfer(id, index uint8) {
	s := &c.slots[id-1]
	e := s.endpoint(index)
	var buffer [maxChain]trb
	for n := 0; c.running() && e.state == endpointRunning; n++ {
		position := e.ring
		td := c.descriptor(&position, buffer[:0])
		if td == nil || index == reportEndpoint && td[0].kind() == typeNormal && len(c.tablet.reports) == 0 {
			return
		}
		if n == maxDescriptors {
			c.fail()
			return
		}
		if data, code := c.exchange(e, index, &td[0]); code != codeSuccess {
			c.setEndpointState(s, index, endpointHalted)
			c.transferEvent(id, index, td[0].at, td[0].length(), code, 0)
		} else {
			e.ring = position
			c.complete(id, index, td, data)
		}
	}
}

// descriptor takes a chain of TRBs; nil unless the driver has produced all of it.
func (c *Controller) descriptor(r *ring, td []trb) []trb {
	for len(td) < maxChain {
		t, ok := c.next(r)
		if !ok {
			return nil
		}
		td = append(td, t)
		if t.control&trbChain == 0 {
			return td
		}
	}
	c.fail()
	return nil
}

// exchange is the tablet's part of a descriptor that begins with first. data is nil unless it
// goes to the host.
func (c *Controller) exchange(e *endpoint, index uint8, first *trb) (data []byte, code uint32) {
	ok := true
	switch kind := first.kind(); {
	case kind == typeNoTransfer || kind == typeEventData:
	case index == reportEndpoint && kind == typeNormal:
		data = c.tablet.take()
	case index == reportEndpoint:
		return nil, codeTRB
	case kind == typeSetup:
		e.setup = first.parameter
	case kind == typeData && first.control&trbIn != 0:
		data, ok = c.tablet.get(requestOf(e.setup))
	case kind == typeData: // no request of the tablet's sends data
		ok = false
	case kind == typeStatus:
		ok = c.tablet.set(requestOf(e.setup))
	default:
		return nil, codeTRB
	}
	if !ok {
		return nil, codeStall
	}
	return data, codeSuccess
}

// complete spreads the tablet's data over a descriptor's buffers.
func (c *Controller) complete(id, index uint8, td []trb, data []byte) {
	e := c.slots[id-1].endpoint(index)
	for _, t := range td {
		if t.hasData() {
			n := min(t.length(), uint32(len(data)))
			c.write(data[:n], t.parameter)
			data = data[n:]
			e.offset = n
			e.sum = e.sum + n
			e.short = e.short || n < t.length()
		}
		c.retire(id, index, &t)
	}
}

// retire posts the event that a consumed TRB asks for (xHCI section 4.10.1). A short packet is reported by one event.
// After it, only event data TRBs cause events in this TD.
func (c *Controller) retire(id, index uint8, t *trb) {
	const maxSum = 1<<24 - 1
	e := c.slots[id-1].endpoint(index)
	code, left := uint32(codeSuccess), uint32(0)
	if e.short {
		code = codeShortPacket
	}
	if t.hasData() {
		left = e.left(t)
	}
	switch asked := t.control&trbInterrupt != 0; {
	case t.kind() == typeEventData:
		if asked {
			c.transferEvent(id, index, t.parameter, e.sum&maxSum, code, trbShort)
		}
		e.sum = 0
	case !e.told && (asked || left > 0 && t.control&trbShort != 0):
		c.transferEvent(id, index, t.at, left, code, 0)
		e.told = e.short
	}
	e.offset = 0
	if t.control&trbChain == 0 {
		e.progress = progress{}
	}
}

func (c *Controller) transferEvent(id, index uint8, parameter uint64, length, code, flags uint32) {
	c.post(trb{
		parameter: parameter, status: code<<24 | length,
		control: uint32(id)<<24 | uint32(index)<<16 | typeTransferEvent<<typeShift | flags,
	})
}
